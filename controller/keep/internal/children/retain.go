// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package children

import (
	"context"

	"k8s.io/apimachinery/pkg/api/meta"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/keep/internal/jsontree"
	"github.com/wherry-dev/wherry/controller/keep/internal/ownership"
	"github.com/wherry-dev/wherry/controller/keep/internal/rejection"
)

// retain takes a child that has got the rule Retain out of the reach of pruning and of the garbage collector. It changes no content.
func (c *child) retain(ctx context.Context) error {
	// The cache may not cover an invalid child, or one whose namespace an earlier stage creates.
	if c.invalid == nil {
		cached, err := c.get(ctx)
		if err == nil && c.caseOf(cached).OnRetain() == ownership.Skip {
			return nil
		}
	}
	err := c.retainLive(ctx)
	if rejection.Is(err) {
		return nil // a policy rejects the child as it is: write tries again after the apply
	}
	return err
}

// retainLive is retain for the object that the server has.
func (c *child) retainLive(ctx context.Context) error {
	return retryStaleRead(func() error {
		current, err := c.getLive(ctx)
		if meta.IsNoMatchError(err) {
			return nil // a kind that is not installed has no objects
		}
		if err != nil || c.caseOf(current).OnRetain() == ownership.Skip {
			return err
		}
		err = c.takeOverFields(ctx, current) // the new label would hide that it is due
		if err != nil {
			return err
		}
		return c.mark(ctx, current)
	})
}

// mark gives obj the labels and the owner reference of the child in one request, and changes nothing else. An apply could not remove
// a reference that another field manager has written.
func (c *child) mark(ctx context.Context, obj client.Object) error {
	set, refs := ownership.RetainedSet, c.Owner.Others(obj)
	if !c.rules.Retain {
		set = c.Owner.Set
		for _, ref := range c.manifest.GetOwnerReferences() {
			if c.Owner.Is(ref) {
				refs = append(refs, ref)
			}
		}
	}
	labels := jsontree.Object{ownership.SetLabel: set, ownership.OwnerLabel: c.Label}
	return c.writer.merge(ctx, obj, jsontree.Object{"metadata": jsontree.Object{"labels": labels, "ownerReferences": refs}})
}
