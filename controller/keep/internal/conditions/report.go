// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package conditions

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/controller/keep/internal/names"
	"github.com/wherry-dev/wherry/controller/keep/internal/outcome"
)

// The maximum lengths that the schema of metav1.Condition allows, in bytes.
const (
	maxReason  = 1024
	maxMessage = 32768
)

// validReason is the pattern that the same schema requires of a reason.
var validReason = regexp.MustCompile(`^[A-Za-z]([A-Za-z0-9_,:]*[A-Za-z0-9_])?$`)

// Report records the outcome of a reconcile in the in-memory status, by setting ObservedGeneration
// and the Ready, Reconciling and Stalled conditions. Following the kstatus convention, Ready is
// always present, while the other two are present only when True. oldConditions are the conditions
// from before the reconcile.
func (f Fields) Report(state outcome.State, generation int64, oldConditions []metav1.Condition) {
	if f.observedGeneration != nil {
		*f.observedGeneration = generation
	}

	for _, name := range []string{names.Ready, names.Reconciling, names.Stalled} {
		c := metav1.Condition{
			Type:               name,
			Status:             metav1.ConditionFalse,
			Reason:             state.Reason,
			Message:            state.Message,
			ObservedGeneration: generation,
		}
		switch {
		case name == state.Condition:
			c.Status = metav1.ConditionTrue
		case name != names.Ready:
			meta.RemoveStatusCondition(f.Conditions, name)
			continue
		case state.IsDisputed:
			c.Status = metav1.ConditionUnknown
		}
		meta.SetStatusCondition(f.Conditions, c)

		// Keep the old transition time even if the reconciler has cleared the conditions in memory,
		// which makes SetStatusCondition treat this one as new. Otherwise the status would differ
		// in every reconcile, and each write would trigger the next reconcile.
		if old := meta.FindStatusCondition(oldConditions, name); old != nil && old.Status == c.Status {
			meta.FindStatusCondition(*f.Conditions, name).LastTransitionTime = old.LastTransitionTime
		}
	}
}

// NormalizeChanged corrects mistakes in the conditions that would make the server reject the whole
// status. It replaces invalid reasons, truncates overlong messages, restores transition times that
// the reconciler left out, and drops duplicates. Conditions that are unchanged from oldConditions
// are not corrected, because the server has already accepted them and they may belong to another
// controller.
//
// workHasWritten means that the reconciler wrote the object itself during this reconcile. Times are
// not restored in that case: its write may have removed the time on the server, and the reconciler
// and Status would then undo each other's writes forever.
func (f Fields) NormalizeChanged(oldConditions []metav1.Condition, workHasWritten bool) {
	for i := range *f.Conditions {
		c := &(*f.Conditions)[i]
		if slices.Contains(oldConditions, *c) {
			continue
		}

		if !isValidReason(c.Reason) {
			c.Message = quoteInvalidReason(c.Message, c.Reason)
			c.Reason = names.ReasonInvalid
		}
		c.Message = validMessage(c.Message)

		// Restore the time now instead of waiting for a rejection. Without it, the condition would look
		// changed on every reconcile, and a new message would bypass the rate limit.
		old := meta.FindStatusCondition(oldConditions, c.Type)
		hasSameStatus := old != nil && old.Status == c.Status
		if !workHasWritten && c.LastTransitionTime.IsZero() && hasSameStatus {
			c.LastTransitionTime = old.LastTransitionTime
		}
	}

	// Drop duplicates last, because dropDuplicates must compare the corrected reasons with the stored
	// ones.
	f.dropDuplicates(oldConditions)
}

// dropDuplicates removes extra Ready, Reconciling and Stalled entries, which an earlier release of
// the operator may have appended. They would go stale, because Report updates only the first entry
// of each type.
//
// Duplicates are removed only when the first entry is new or has changed in more than its message.
// Otherwise Status would fight forever with a program that appends its own Ready condition again
// whenever it is removed.
func (f Fields) dropDuplicates(oldConditions []metav1.Condition) {
	for _, name := range []string{names.Ready, names.Reconciling, names.Stalled} {
		hasName := func(c metav1.Condition) bool { return c.Type == name }
		all := *f.Conditions
		first := slices.IndexFunc(all, hasName)
		if first < 0 || !reportsNewState(all[first], oldConditions) {
			continue
		}

		rest := slices.DeleteFunc(all[first+1:], hasName)
		*f.Conditions = append(all[:first+1], rest...)
	}
}

// reportsNewState reports whether c is new or its status, reason or generation has changed.
func reportsNewState(c metav1.Condition, oldConditions []metav1.Condition) bool {
	old := meta.FindStatusCondition(oldConditions, c.Type)
	return old == nil || old.Status != c.Status || old.Reason != c.Reason || old.ObservedGeneration != c.ObservedGeneration
}

func isValidReason(reason string) bool {
	return len(reason) <= maxReason && validReason.MatchString(reason)
}

// quoteInvalidReason appends an invalid reason to message, so that it remains visible after being
// replaced with InvalidReason.
func quoteInvalidReason(message, reason string) string {
	return fmt.Sprintf("%s (the reason %q is not one word in CamelCase)", message, reason)
}

// validMessage truncates an overlong message, and replaces bytes that are not UTF-8.
func validMessage(message string) string {
	return strings.ToValidUTF8(message[:min(len(message), maxMessage)], "?")
}

// ErrObjection reports an objection: a condition in which the work says that the object is not ready,
// although it returns nil. Overwriting it with Ready=True would report a success that is not there.
//
// Status recognizes an objection because the condition differs from the stored one. It then stores
// Ready=Unknown with its own message, which no work sets. So work that still objects changes the
// condition in every reconcile, even if it sets Ready only when that is not False yet.
var ErrObjection = errors.New("the reconciler returned nil, which means ready, but set")

// Objection returns an error if the conditions that the work has left contain an objection. Those that
// were stored before the work, or as progress during it, are none.
func Objection(left, before, progress []metav1.Condition) error {
	for _, c := range left {
		if !deniesReadiness(c) || hasSameVerdict(before, c) || hasSameVerdict(progress, c) {
			continue
		}
		return fmt.Errorf("%w %s=%s (%s): return keep.Waiting or keep.Stalled instead of setting that condition",
			ErrObjection, c.Type, c.Status, cmp.Or(c.Message, c.Reason))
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
