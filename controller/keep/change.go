// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/client"
)

// A Change describes what a [Children] method did to one child. See Children.OnChange.
type Change struct {
	// Owner is the object that was passed to the method.
	Owner client.Object

	// Child holds the child's kind and a copy of its metadata. For a deletion, the metadata is from
	// before the write.
	Child *metav1.PartialObjectMetadata

	// Action is what happened to the child.
	Action Action
}

// An Action describes how a child was changed.
type Action string

// The actions of a [Change].
const (
	Created Action = "created"
	Updated Action = "updated"
	Deleted Action = "deleted"
)
