// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep

import (
	"context"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/client"
)

// A resourceCondition is a handle to the condition in which External records the state of an
// external resource. Only save writes to the API server; the other methods work on obj in memory.
type resourceCondition struct {
	obj  client.Object
	name string // the type of the condition
}

// conditions returns a pointer to the object's status.conditions. It looks the field up each time,
// because decoding the response to a write may replace an embedded struct.
func (rc resourceCondition) conditions() *[]metav1.Condition {
	fields, err := statusFieldsOf(rc.obj)
	if err != nil {
		return new([]metav1.Condition) // the response had no status
	}
	return fields.conditions
}

// get returns a copy of the condition, or nil.
func (rc resourceCondition) get() *metav1.Condition {
	return meta.FindStatusCondition(*rc.conditions(), rc.name).DeepCopy()
}

// set replaces the condition, including its LastTransitionTime. Passing nil removes the condition.
func (rc resourceCondition) set(condition *metav1.Condition) {
	conditions := rc.conditions()
	if condition == nil {
		meta.RemoveStatusCondition(conditions, rc.name)
		return
	}

	condition.Type = rc.name
	meta.SetStatusCondition(conditions, *condition)
	// SetStatusCondition keeps the old time if the status is unchanged.
	meta.FindStatusCondition(*conditions, rc.name).LastTransitionTime = condition.LastTransitionTime
}

// save sets the condition with the current time, and writes the status to the API server. If that
// fails, it restores the previous condition in the object.
func (rc resourceCondition) save(ctx context.Context, c client.Client, condition metav1.Condition) error {
	previous := rc.get()
	condition.LastTransitionTime = metav1.Now()
	rc.set(&condition)

	change, err := statusChangeOf(ctx, c, rc.obj)
	if err == nil {
		// Unlike SaveStatus, this write tolerates the server dropping other status fields.
		err = change.save(ctx, c)
	}
	if err == nil && rc.get() == nil {
		err = Stalled("Refused", "the server has dropped the condition %s: install a CRD that has status.conditions", rc.name)
	}

	if err != nil {
		rc.set(previous)
	}
	return err
}

// stall records the reason of a Stalled error in the condition, if the condition exists.
func (rc resourceCondition) stall(reason string) {
	condition := meta.FindStatusCondition(*rc.conditions(), rc.name)
	if condition != nil {
		condition.Reason = reason
	}
}

// explain sets the message of the condition, if the condition exists.
func (rc resourceCondition) explain(message string) {
	condition := meta.FindStatusCondition(*rc.conditions(), rc.name)
	if condition != nil {
		condition.Message = message
	}
}
