// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"sync"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/controller/keep/internal/names"
)

// An objection is a condition in which the work says that the object is not ready, although it
// returns nil. Overwriting that condition with Ready=True would report a success that is not there.
//
// Status recognizes an objection because the condition differs from the stored one. It then stores
// Ready=Unknown with its own message, which no work sets. So work that still objects changes the
// condition in every reconcile, even if it sets Ready only when that is not False yet.
var errObjection = errors.New("the reconciler returned nil, which means ready, but set")

// objection returns an error if the conditions that the work has left contain an objection.
func (s *statusCall) objection() error {
	for _, c := range *s.fields.conditions {
		if !deniesReadiness(c) || hasSameVerdict(s.before.conditions, c) || s.recorded.saved.has(c) {
			continue
		}
		return fmt.Errorf("%w %s=%s (%s): return keep.Waiting or keep.Stalled instead of setting that condition",
			errObjection, c.Type, c.Status, cmp.Or(c.Message, c.Reason))
	}
	return nil
}

// deniesReadiness reports whether c says that the object is not ready. Reconciling=True does not,
// because many reconcilers set it when they begin.
func deniesReadiness(c metav1.Condition) bool {
	if c.Status == metav1.ConditionTrue {
		return c.Type == names.Stalled
	}
	return c.Type == names.Ready
}

// hasSameVerdict reports whether conditions contain c, apart from its time and generation.
func hasSameVerdict(conditions []metav1.Condition, c metav1.Condition) bool {
	return slices.ContainsFunc(conditions, func(other metav1.Condition) bool {
		return other.Type == c.Type && other.Status == c.Status && other.Reason == c.Reason && other.Message == c.Message
	})
}

// savedConditions are the conditions that were stored during the work in order to show its
// progress. They are no objection, because the work has gone on since.
type savedConditions struct {
	mu         sync.Mutex
	conditions []metav1.Condition
}

func (s *savedConditions) add(conditions ...metav1.Condition) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.conditions = append(s.conditions, conditions...)
}

func (s *savedConditions) has(c metav1.Condition) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return hasSameVerdict(s.conditions, c)
}
