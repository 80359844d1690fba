// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep

import (
	"context"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/client"
)

// resourceCondition is the condition in which External keeps what it has sent and seen.
type resourceCondition struct {
	obj  client.Object
	name string
}

// conditions looks for the field each time, because the answer to a write may replace an embedded struct.
func (n resourceCondition) conditions() *[]metav1.Condition {
	fields, err := statusFieldsOf(n.obj)
	if err != nil {
		return new([]metav1.Condition) // the answer had no status
	}
	return fields.conditions
}

// get returns a copy of the condition, or nil.
func (n resourceCondition) get() *metav1.Condition {
	return meta.FindStatusCondition(*n.conditions(), n.name).DeepCopy()
}

// set replaces the condition, with its time. nil removes it.
func (n resourceCondition) set(to *metav1.Condition) {
	all := n.conditions()
	if to == nil {
		meta.RemoveStatusCondition(all, n.name)
		return
	}
	to.Type = n.name
	meta.SetStatusCondition(all, *to)
	meta.FindStatusCondition(*all, n.name).LastTransitionTime = to.LastTransitionTime
}

// save stores the condition, with the current time. After an error, the object has the earlier one.
func (n resourceCondition) save(ctx context.Context, c client.Client, to metav1.Condition) error {
	before := n.get()
	to.LastTransitionTime = metav1.Now()
	n.set(&to)
	change, err := statusChangeOf(ctx, c, n.obj)
	if err == nil {
		err = change.save(ctx, c) // unlike SaveStatus, it lets the server drop other fields
	}
	if err == nil && n.get() == nil {
		err = Stalled("Refused", "the server has dropped the condition %s: install a CRD that has status.conditions", n.name)
	}
	if err != nil {
		n.set(before)
	}
	return err
}

// stall sets the reason of the condition, if that exists.
func (n resourceCondition) stall(reason string) {
	now := meta.FindStatusCondition(*n.conditions(), n.name)
	if now != nil {
		now.Reason = reason
	}
}

// explain sets the message of the condition, if that exists.
func (n resourceCondition) explain(message string) {
	now := meta.FindStatusCondition(*n.conditions(), n.name)
	if now != nil {
		now.Message = message
	}
}
