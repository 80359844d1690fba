// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package checks

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	apimeta "k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

// status has the usual fields by which an operator reports its progress.
type status struct {
	ObservedGeneration int64
	Conditions         []metav1.Condition
	Phase              string

	// Both are false if the status names no generation.
	isCurrent, isOutdated bool
}

func statusOf(obj *unstructured.Unstructured) (s status) {
	text, _ := json.Marshal(obj.Object["status"]) // it was read from JSON
	_ = json.Unmarshal(text, &s)                  // a field of another type counts as missing

	observed := s.ObservedGeneration
	for _, condition := range s.Conditions {
		observed = max(observed, condition.ObservedGeneration)
	}
	s.isCurrent = observed > 0 && observed >= obj.GetGeneration()
	s.isOutdated = observed > 0 && !s.isCurrent
	return s
}

// isReady reports whether the condition Ready is true. A kind without that condition must have got
// as far as its sample.
func (s status) isReady(sample status) bool {
	if s.isOutdated {
		return false
	}
	if apimeta.FindStatusCondition(slices.Concat(s.Conditions, sample.Conditions), "Ready") != nil {
		return apimeta.IsStatusConditionTrue(s.Conditions, "Ready")
	}

	isLacking := func(c metav1.Condition) bool {
		return c.Status == metav1.ConditionTrue && !apimeta.IsStatusConditionTrue(s.Conditions, c.Type)
	}
	return s.Phase == sample.Phase && !slices.ContainsFunc(sample.Conditions, isLacking)
}

func (s status) isStalled() bool { return apimeta.IsStatusConditionTrue(s.Conditions, "Stalled") }

func (s status) String() string {
	var parts []string
	for _, c := range s.Conditions {
		parts = append(parts, fmt.Sprintf("%s=%s %q", c.Type, c.Status, cmp.Or(c.Message, c.Reason)))
	}
	return cmp.Or(strings.Join(parts, ", "), s.Phase, "no conditions")
}
