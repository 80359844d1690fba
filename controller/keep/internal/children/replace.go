// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package children

import (
	"context"
	"fmt"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/log"
	"github.com/wherry-dev/wherry/controller/keep/internal/desired"
	"github.com/wherry-dev/wherry/controller/keep/internal/jsontree"
	"github.com/wherry-dev/wherry/controller/keep/internal/kinds"
	"github.com/wherry-dev/wherry/controller/keep/internal/rejection"
)

// replace deletes a child and creates it again. Every step that can be rejected comes before the deletion. If the old child is not
// gone at once, the caller gets it, and a later call creates the new one.
func (c *child) replace(ctx context.Context, old client.Object, rejected error) error {
	if err := c.checkReplacement(ctx, old, rejected); err != nil {
		return err
	}
	policy := metav1.DeletePropagationBackground
	switch c.Kind {
	case kinds.Job:
		policy = metav1.DeletePropagationForeground // two runs must not overlap
	case kinds.StatefulSet:
		policy = metav1.DeletePropagationOrphan
		if err := c.prepareStatefulSet(ctx, old); err != nil {
			return err
		}
	}
	uid := old.GetUID()
	if err := c.writer.delete(ctx, old, policy); client.IgnoreNotFound(err) != nil {
		return err
	}
	log.FromContext(ctx).Info("Deleted a child to replace it", "child", c.String())
	left, err := c.getLive(ctx)
	switch {
	case err != nil:
		return err
	case left == nil:
		return c.create(ctx)
	case left.GetUID() != uid:
		return conflict(c.ID)
	}
	c.fill(left)
	return nil
}

// checkReplacement returns why a replacement would not help, or is not needed.
func (c *child) checkReplacement(ctx context.Context, old client.Object, rejected error) error {
	if old.GetAnnotations()[desired.HashAnnotation] == c.manifest.GetAnnotations()[desired.HashAnnotation] {
		return refused("%w (the child is not replaced, because the operator wants the same as before: "+
			"if a webhook changes the child at its creation, use the rule Once)", rejected)
	}
	err := c.writer.dryRunCreate(ctx, &c.manifest.Unstructured)
	if err != nil && !apierrors.IsAlreadyExists(err) {
		return refusedIfRejected(fmt.Errorf("the child is not replaced, because the new one would be refused: %w", err))
	}
	if rejection.IsHeadless(rejected) {
		return nil // the server accepts that update, and ignores it
	}
	err = c.writer.dryRunUpdate(ctx, old, c.manifest.Object)
	switch {
	case err != nil && !rejection.Is(err):
		return err
	case !rejection.ShareFieldError(rejected, err):
		return refused("%w (the child is not replaced, because no field is immutable: "+
			"the change does not fit what others have set in the child)", rejected)
	}
	return nil
}

// prepareStatefulSet checks that the desired StatefulSet can take over the pods and PVCs of old, and resizes the PVCs.
func (c *child) prepareStatefulSet(ctx context.Context, old client.Object) error {
	var have, want kinds.StatefulSetFields
	if err := jsontree.Decode(old, &have); err != nil {
		return err
	}
	if err := jsontree.Decode(c.manifest.Object, &want); err != nil {
		return err
	}
	if err := kinds.CheckReplacement(have, want); err != nil {
		return refused("the StatefulSet is not replaced, because its pods and claims must stay: %w", err)
	}
	return resizePVCs(ctx, c.writer, string(c.Owner.Object.GetUID()), have, want)
}
