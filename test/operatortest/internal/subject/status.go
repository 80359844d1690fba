// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package subject

import (
	"cmp"
	"encoding/json"
	"fmt"
	"strings"

	apimeta "k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

// Status is the part of an object's status from which the checks tell whether the operator has
// finished. The checks must work for any CRD, so it holds the fields that operators commonly use to
// report progress. A kind may have any of them, or none.
type Status struct {
	Conditions []metav1.Condition
	phase      string

	// generation is the object's generation. observedGeneration is the highest one reported by the
	// status or any of its conditions, or zero if the operator reports none.
	generation, observedGeneration int64
}

// statusOf returns the status of obj, which is empty if obj is nil.
func statusOf(obj *unstructured.Unstructured) Status {
	if obj == nil {
		return Status{}
	}

	var fields struct {
		ObservedGeneration int64
		Conditions         []metav1.Condition
		Phase              string
	}
	// Marshal cannot fail for a value that was decoded from JSON. Unmarshal fails on a field with an
	// unexpected type, such as a numeric phase, but still fills in the others.
	data, _ := json.Marshal(obj.Object["status"])
	_ = json.Unmarshal(data, &fields)

	observed := fields.ObservedGeneration
	for _, condition := range fields.Conditions {
		observed = max(observed, condition.ObservedGeneration)
	}
	return Status{Conditions: fields.Conditions, phase: fields.Phase, generation: obj.GetGeneration(), observedGeneration: observed}
}

// IsCurrent reports whether the status is known to describe the latest spec.
func (s Status) IsCurrent() bool {
	return s.observedGeneration > 0 && s.observedGeneration >= s.generation
}

// isOutdated reports whether the status is known to describe an earlier spec. Without an observed
// generation, a status is neither current nor outdated.
func (s Status) isOutdated() bool {
	return s.observedGeneration > 0 && s.observedGeneration < s.generation
}

// ShowsProgress reports whether the status has conditions or a phase.
func (s Status) ShowsProgress() bool {
	return len(s.Conditions) > 0 || s.phase != ""
}

// hasOnlySuccessfulPhase reports whether the status has no conditions, and a phase that commonly
// means success. An unknown phase does not count, because it may mean waiting or failure.
func (s Status) hasOnlySuccessfulPhase() bool {
	switch strings.ToLower(s.phase) {
	case "active", "available", "bound", "complete", "completed", "healthy", "ready", "running", "succeeded":
		return len(s.Conditions) == 0
	default:
		return false
	}
}

// IsKnownUnready reports whether the status alone shows that the object is not ready.
func (s Status) IsKnownUnready() bool {
	return s.isOutdated() || (s.has("Ready") && !s.IsTrue("Ready"))
}

// IsReady reports whether the Ready condition is true and the status is not outdated.
//
// For a kind without that condition, it compares s with sample, the status of the test's original
// object, which is assumed to be ready. The phase must be the same, and every condition that is
// true in sample must be true in s.
func (s Status) isReady(sample Status) bool {
	if s.isOutdated() {
		return false
	}
	if s.has("Ready") || sample.has("Ready") {
		return s.IsTrue("Ready")
	}

	for _, condition := range sample.Conditions {
		if condition.Status == metav1.ConditionTrue && !s.IsTrue(condition.Type) {
			return false
		}
	}
	return s.phase == sample.phase
}

// IsFinal reports whether the status shows that the operator has finished with the latest spec,
// meaning that the object is either ready or stalled.
func (s Status) IsFinal(sample Status) bool {
	return s.IsCurrent() && (s.isReady(sample) || s.IsTrue("Stalled"))
}

func (s Status) has(conditionType string) bool {
	return apimeta.FindStatusCondition(s.Conditions, conditionType) != nil
}

func (s Status) IsTrue(conditionType string) bool {
	return apimeta.IsStatusConditionTrue(s.Conditions, conditionType)
}

// String describes the status in one line, such as: Ready=False "the Secret is missing".
func (s Status) String() string {
	if len(s.Conditions) == 0 {
		return cmp.Or(s.phase, "no conditions")
	}

	var parts []string
	for _, condition := range s.Conditions {
		explanation := cmp.Or(condition.Message, condition.Reason)
		parts = append(parts, fmt.Sprintf("%s=%s %q", condition.Type, condition.Status, explanation))
	}
	return strings.Join(parts, ", ")
}
