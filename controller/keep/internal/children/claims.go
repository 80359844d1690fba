// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package children

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/log"
	"github.com/wherry-dev/wherry/controller/internal/applied"
	"github.com/wherry-dev/wherry/controller/keep/internal/jsontree"
	"github.com/wherry-dev/wherry/controller/keep/internal/kinds"
	"github.com/wherry-dev/wherry/controller/keep/internal/live"
	"github.com/wherry-dev/wherry/controller/keep/internal/names"
	"github.com/wherry-dev/wherry/controller/keep/internal/outcome"
	"github.com/wherry-dev/wherry/controller/keep/internal/ownership"
	"github.com/wherry-dev/wherry/internal/reads"
)

// A claimGuard keeps a StatefulSet from restarting a pod whose claim is being deleted. That pod is
// all that keeps the volume, and its successor would start on an empty one.
//
// Nothing is stored for this. The claims are listed from the server, but only before a creation or
// before an update that can restart pods.
type claimGuard struct {
	*child // the StatefulSet

	pvcs       []kinds.PVCFields // all those in its namespace
	listedPVCs bool              // pvcs is set

	inheritsClaims bool // its members would use the claims of an earlier owner
}

// needsClaimGuard reports whether the valid child c is a StatefulSet whose claims must not be lost.
// While the owner is being deleted, the guard would only hold up its cleanup.
func needsClaimGuard(c *child) bool {
	return c.Kind == kinds.StatefulSet && !c.rules.Disposable &&
		c.Owner.Phase == ownership.Active && kinds.HasClaimTemplates(c.manifest.Object)
}

// statefulSetFields decodes obj. A malformed manifest has no claims, and the server rejects it.
func statefulSetFields(obj any) (fields kinds.StatefulSetFields) {
	if jsontree.Decode(obj, &fields) != nil {
		return kinds.StatefulSetFields{}
	}
	return fields
}

// list returns the PVCs in the StatefulSet's namespace, which it lists at most once in a call. It
// returns none if the client or its role does not allow that, so that no owner stalls.
func (c *claimGuard) list(ctx context.Context) ([]kinds.PVCFields, error) {
	if c.listedPVCs {
		return c.pvcs, nil
	}

	var request reads.Live
	_, pvcs, err := c.writer.listPVCs(ctx, &request, c.Key.Namespace)
	switch {
	case err == nil:
		c.pvcs, c.listedPVCs = pvcs, true
		return pvcs, nil
	case request.Granted() && !cannotList(err):
		return nil, fmt.Errorf("list its PVCs, to see whether their data is safe: %w", err)
	}

	warn := func() {
		log.FromContext(ctx).Info("The PVCs of a StatefulSet cannot be listed, so their data is not guarded",
			"child", c.String(), "cause", err.Error(), "remedy", "allow the operator to list persistentvolumeclaims")
	}
	if memory := applied.From(ctx).Memory; memory != nil {
		memory.Warnings.UnlistedClaims.Do(warn)
	} else {
		warn()
	}
	return nil, nil
}

// check returns a Waiting error if a member that remains when the StatefulSet changes from
// before to after has a claim that is being deleted.
func (c *claimGuard) check(ctx context.Context, before, after any) error {
	pvcs, err := c.list(ctx)
	if err != nil {
		return err
	}

	if name := statefulSetFields(before).TerminatingClaim(statefulSetFields(after), pvcs); name != "" {
		return outcome.Deleting(names.ReasonChildDeleting, "it waits while its PVC %s is being deleted, because that member would start "+
			"on an empty volume: if a pod still uses the PVC, save the data that you need, and then delete the pod", name)
	}
	return nil
}

// checkRestart returns an error if applying body could restart a pod whose claim is being deleted.
//
// It sends a dry run before it lists the claims. Many applies change nothing, such as the first after
// a restart of the operator, and the namespace may have thousands of PVCs.
func (c *claimGuard) checkRestart(ctx context.Context, current client.Object, body *unstructured.Unstructured, lock string) error {
	result := live.Blank(c.object, c.gvk, c.Key)
	err := c.writer.dryRunApply(ctx, result, body, lock)
	if apierrors.IsInvalid(err) {
		return cmp.Or(c.check(ctx, current, current), err) // a repair or a replacement would follow
	}
	if err != nil {
		return err
	}

	before, beforeErr := jsontree.Of(current)
	after, afterErr := jsontree.Of(result)
	if err := errors.Join(beforeErr, afterErr); err != nil || !kinds.MayRestartPods(before, after) {
		return err
	}
	return c.check(ctx, before, after)
}
