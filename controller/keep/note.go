// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep

import (
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/client"
)

// creationNote is the condition in which External keeps what it has sent and seen.
type creationNote struct {
	obj  client.Object
	name string
}

// conditions looks for the field each time, because the answer to a write may replace an embedded struct.
func (n creationNote) conditions() *[]metav1.Condition {
	fields, err := statusFieldsOf(n.obj)
	if err != nil {
		return new([]metav1.Condition) // the answer had no status
	}
	return fields.conditions
}

// get returns a copy of the condition, or nil.
func (n creationNote) get() *metav1.Condition {
	return meta.FindStatusCondition(*n.conditions(), n.name).DeepCopy()
}

// set replaces the condition, with its time. nil removes it.
func (n creationNote) set(to *metav1.Condition) {
	all := n.conditions()
	if to == nil {
		meta.RemoveStatusCondition(all, n.name)
		return
	}
	to.Type = n.name
	meta.SetStatusCondition(all, *to)
	meta.FindStatusCondition(*all, n.name).LastTransitionTime = to.LastTransitionTime
}
