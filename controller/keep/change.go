// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep

import (
	"context"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/keep/internal/children"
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

// reportChanges passes a call's changes to OnChange. It runs only after the call has finished, so
// that a slow or panicking callback cannot come between deleting a child and recreating it.
func (ch Children) reportChanges(ctx context.Context, owner client.Object, set *children.Set) {
	for _, change := range set.Changes() {
		ch.OnChange(ctx, Change{Owner: owner, Child: change.Child, Action: Action(change.Action)})
	}
}
