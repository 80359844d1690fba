// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package children

import (
	"context"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/keep/internal/jsontree"
	"github.com/wherry-dev/wherry/controller/keep/internal/live"
	"github.com/wherry-dev/wherry/controller/keep/internal/names"
	"github.com/wherry-dev/wherry/controller/keep/internal/rejection"
	"github.com/wherry-dev/wherry/internal/restmapping"
)

// This file sends the patches that store the record of an owner's data in an annotation, on the owner
// and on its children. recording.go decides when they are needed.

// patchOwnerAnnotation writes the record to the owner's annotation, and to the caller's copy of the owner.
// Unlike live.Annotate, it also succeeds if that copy is stale.
func (g *guard) patchOwnerAnnotation(ctx context.Context) (wasDryRun bool, err error) {
	s, owner := g.set, g.set.owner
	old, version := owner.Annotation(names.DataAnnotation)
	value := g.record.Encode(old)
	if value == old || version == "" {
		return false, nil // an owner without a version was built by hand
	}

	// Patch a blank object, so that the response does not overwrite an unsaved status.
	patched := live.Blank(owner.Object, owner.GVK, owner.Key)
	wasDryRun, err = s.writer.annotate(ctx, patched, value, jsontree.Object{"resourceVersion": version})
	if err == nil && !wasDryRun {
		owner.Update(func(obj metav1.Object) {
			live.SetAnnotation(obj, names.DataAnnotation, value)
			obj.SetResourceVersion(patched.GetResourceVersion())
		})
	}
	if !apierrors.IsConflict(err) {
		return wasDryRun, ignoreMissing(err)
	}

	// The caller's copy is stale, and stays so for ever in a program that reads its owner only once.
	// It must keep its version, or a later write would overwrite what others have changed.
	stored := live.Blank(owner.Object, owner.GVK, owner.Key)
	if err := live.Get(ctx, s.writer.client, stored); err != nil || stored.GetUID() != owner.Object.GetUID() {
		return false, ignoreMissing(err)
	}
	old = stored.GetAnnotations()[names.DataAnnotation]
	if value = g.record.Encode(old); value == old {
		return false, nil
	}
	wasDryRun, err = s.writer.annotate(ctx, stored, value, jsontree.Object{"resourceVersion": stored.GetResourceVersion()})
	return wasDryRun, ignoreMissing(err)
}

// patchChildAnnotation sets the annotation of a child that the call has applied.
func patchChildAnnotation(ctx context.Context, c *child, value string) error {
	before := c.writer.remember(c.object)
	c.lastRead = c.object // so that c.failure redacts the stored values of a Secret

	// Require only the UID, because Kubernetes keeps writing to a new PVC.
	if _, err := c.writer.annotate(ctx, c.object, value, jsontree.Object{"uid": c.object.GetUID()}); err != nil {
		return err
	}
	if !c.wasCreated {
		c.writer.recordUpdate(before, c.object)
	}
	return nil
}

// annotate sets the record's annotation on obj, or removes it if value is empty. metadata has the
// preconditions.
func (w writer) annotate(ctx context.Context, obj client.Object, value string, metadata jsontree.Object) (wasDryRun bool, err error) {
	patch, err := live.AnnotationPatch(names.DataAnnotation, value, metadata)
	if err != nil {
		return false, err
	}

	var probe patchProbe
	err = w.client.Patch(ctx, obj, patch, client.FieldOwner(w.fieldOwner), &probe)
	return probe.options != nil && len(probe.options.AsPatchOptions().DryRun) > 0, err
}

// A patchProbe is an option that captures the final options of a patch, to see whether a wrapper of the
// client has made it a dry run.
type patchProbe struct{ options *client.PatchOptions }

func (p *patchProbe) ApplyToPatch(options *client.PatchOptions) { p.options = options }

// isLastingRefusal reports whether the server would not accept the same write later either.
func isLastingRefusal(err error) bool {
	return live.IsDenied(err) || apierrors.IsMethodNotSupported(err)
}

// ignoreMissing returns nil if err says that an object or its kind does not exist.
func ignoreMissing(err error) error {
	if err == nil || rejection.IsDenial(err) {
		return err
	}
	if meta.IsNoMatchError(err) {
		return nil
	}
	return client.IgnoreNotFound(restmapping.WithoutUnserved(err))
}
