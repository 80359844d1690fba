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

// createdHeadless follows the hash of a Service that a webhook has made headless. A replacement would be headless again.
const createdHeadless = "-headless"

// replacement takes a child past an immutable field.
type replacement struct {
	*child
	old      client.Object // what the server has
	rejected error         // why that cannot be applied over
}

// run deletes the child and creates it again. Every step that can be rejected comes before the deletion. If the old child is not
// gone at once, the caller gets it, and a later call creates the new one.
func (r replacement) run(ctx context.Context) error {
	if err := r.check(ctx); err != nil {
		return err
	}

	policy := metav1.DeletePropagationBackground
	switch r.Kind {
	case kinds.Job:
		policy = metav1.DeletePropagationForeground // two runs must not overlap
	case kinds.StatefulSet:
		policy = metav1.DeletePropagationOrphan
		if err := r.prepareStatefulSet(ctx); err != nil {
			return err
		}
	}

	uid := r.old.GetUID()
	if err := r.writer.delete(ctx, r.old, policy); client.IgnoreNotFound(err) != nil {
		return err
	}
	log.FromContext(ctx).Info("Deleted a child to replace it", "child", r.String())

	left, err := r.getLive(ctx)
	switch {
	case err != nil:
		return err
	case left == nil:
		return r.create(ctx)
	case left.GetUID() != uid:
		return conflict(r.ID)
	}
	r.fill(left)
	return nil
}

// check returns why a replacement would not help, or is not needed.
func (r replacement) check(ctx context.Context) error {
	tried := r.manifest.GetAnnotations()[desired.HashAnnotation]
	if rejection.IsHeadless(r.rejected) {
		tried += createdHeadless // the hash alone proves nothing: the server has accepted the applies of earlier releases, and ignored them
	}
	if r.old.GetAnnotations()[desired.HashAnnotation] == tried {
		return refused("%w (the child is not replaced, because the operator wants the same as before: "+
			"if a webhook changes the child at its creation, use the rule Once; "+
			"if somebody has made a ConfigMap or Secret immutable, delete it)", r.rejected)
	}

	// The server validates before it looks for the name, so AlreadyExists means a valid child.
	err := r.writer.dryRunCreate(ctx, &r.manifest.Unstructured)
	if err != nil && !apierrors.IsAlreadyExists(err) {
		return refusedIfRejected(fmt.Errorf("the child is not replaced, because the new one would be refused: %w", err))
	}

	if rejection.IsHeadless(r.rejected) {
		return nil // the server accepts that update, and ignores it
	}
	err = r.writer.dryRunUpdate(ctx, r.old, r.manifest.Object)
	switch {
	case err != nil && !rejection.Is(err):
		return err
	case len(rejection.FieldErrors(err)) == 0: // any field counts: the update may fail earlier, as for lack of a Pod's injected sidecar
		return refused("%w (the child is not replaced, because no field is immutable: "+
			"the change does not fit what others have set in the child)", r.rejected)
	}
	return nil
}

// prepareStatefulSet checks that the desired StatefulSet can take over the pods and PVCs of the former one, and resizes the PVCs.
func (r replacement) prepareStatefulSet(ctx context.Context) error {
	var have, want kinds.StatefulSetFields
	if err := jsontree.Decode(r.old, &have); err != nil {
		return err
	}
	if err := jsontree.Decode(r.manifest.Object, &want); err != nil {
		return err
	}
	if err := kinds.CheckReplacement(r.writer.fieldOwner, have, want); err != nil {
		return refused("the StatefulSet is not replaced, because its pods and claims must stay: %w", err)
	}
	return resizePVCs(ctx, r.child, have, want)
}
