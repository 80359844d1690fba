// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package children

import (
	"context"
	"slices"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/keep/internal/kinds"
	"github.com/wherry-dev/wherry/controller/keep/internal/ownership"
	"github.com/wherry-dev/wherry/controller/keep/internal/record"
	"github.com/wherry-dev/wherry/controller/keep/internal/statefulset"
)

// This file keeps Apply from generating a new password for the existing data of a StatefulSet.
//
// Suppose that an owner has the StatefulSet db and a Secret with a generated password. Somebody deletes
// the owner and the Secret, but Kubernetes keeps the claim (PVC) data-db-0. A new owner of the same
// name has no record of any of this, yet its StatefulSet would inherit that claim, and a new password
// would not open the database in it. So the guard, which decides whether a missing password is new or
// lost, inspects the StatefulSets in two situations:
//
//  1. The owner is about to get its first password. That counts as lost if a StatefulSet would inherit
//     a claim that is older than the owner.
//  2. A missing password is recorded only under another FieldOwner, so the operator may have moved it
//     to this call. It counts as lost if a StatefulSet has any data.
//
// In any other call of Apply, this file sends no requests.

// statefulSetFindings is the result of inspecting the StatefulSets of a call.
type statefulSetFindings struct {
	inheriting []*child // situation 1: the StatefulSets that would inherit claims
	haveData   bool     // situation 2
	err        error    // why the inspection is incomplete, in which case the call must stop
}

// data returns the findings in the form on which the verdicts are based.
func (f statefulSetFindings) data() record.StatefulSetData {
	return record.StatefulSetData{IsInherited: len(f.inheriting) > 0, Exists: f.haveData}
}

// inspectStatefulSets looks for data in the two situations above. It can run several times in a call,
// and returns the earlier findings with the new ones added, because data that was found once still
// needs its password.
func (g *guard) inspectStatefulSets(ctx context.Context, judge record.Judge, found statefulSetFindings) statefulSetFindings {
	if len(g.claimGuards) == 0 {
		return found
	}

	if judge.MayGenerateFirstPassword() {
		inheriting, err := g.findInheriting(ctx)
		found.inheriting = append(found.inheriting, inheriting...)
		found.err = err
	}
	if found.err == nil && judge.LacksMovedPassword() {
		haveData, err := g.anyStatefulSetHasData(ctx)
		found.haveData = found.haveData || haveData
		found.err = err
	}
	return found
}

// findInheriting returns the StatefulSets that would inherit claims. With an error, it returns those
// that it has found so far.
func (g *guard) findInheriting(ctx context.Context) ([]*child, error) {
	var inheriting []*child
	for _, claims := range g.claimGuards {
		inherits, err := g.wouldInherit(ctx, claims.statefulSet)
		if err != nil {
			return inheriting, claims.statefulSet.failure(err)
		}
		if inherits {
			inheriting = append(inheriting, claims.statefulSet)
		}
	}
	return inheriting, nil
}

// wouldInherit reports whether sts is new to the owner, and would use an earlier owner's claims.
func (g *guard) wouldInherit(ctx context.Context, sts *child) (bool, error) {
	stored, getErr := sts.get(ctx)
	if getErr == nil && !canInherit(sts.caseOf(stored).Class, statefulset.DeletesPVCs(sts.manifest.Object)) {
		return false, nil
	}

	// The get may be forbidden until this call has applied a RoleBinding. Failing now would prevent that
	// forever, so report getErr only if there are claims that make it matter.
	hasClaims, err := g.hasClaimsOlderThanOwner(ctx, sts)
	if err != nil || !hasClaims {
		return false, err
	}
	if getErr != nil {
		return false, getErr
	}
	return true, nil
}

// canInherit reports whether a StatefulSet can inherit claims at all. stored describes the object that
// has its name now, and deletesClaims is true if its retention policy is "whenDeleted: Delete".
func canInherit(stored ownership.Class, deletesClaims bool) bool {
	switch stored {
	case ownership.Owned:
		return false // the owner has the StatefulSet already, so the claims are its own
	case ownership.Missing, ownership.Garbage:
		return !deletesClaims // the earlier StatefulSet is gone or going, and may take its claims along
	default:
		return true
	}
}

// hasClaimsOlderThanOwner reports whether a pod of sts would use a claim that was created before
// the owner.
func (g *guard) hasClaimsOlderThanOwner(ctx context.Context, sts *child) (bool, error) {
	manifest, pvcs, err := listPVCsForManifest(ctx, sts)
	if err != nil {
		return false, err
	}

	ownerCreated := sts.Owner.Object.GetCreationTimestamp()
	for _, pvc := range pvcs {
		key := client.ObjectKey{Namespace: sts.Key.Namespace, Name: pvc.Metadata.Name}
		isChild := g.wanted[ownership.ID{Kind: kinds.PVC, Key: key}] // then its own rules apply instead
		if !isChild && manifest.Inherits(pvc, ownerCreated) {
			return true, nil
		}
	}
	return false, nil
}

// anyStatefulSetHasData reports whether hasData is true for one of the call's StatefulSets.
func (g *guard) anyStatefulSetHasData(ctx context.Context) (bool, error) {
	for _, claims := range g.claimGuards {
		found, err := hasData(ctx, claims.statefulSet)
		if err != nil {
			return false, claims.statefulSet.failure(err)
		}
		if found {
			return true, nil
		}
	}
	return false, nil
}

// hasData reports whether the owner has sts already, or any of its claims exists.
func hasData(ctx context.Context, sts *child) (bool, error) {
	stored, err := sts.get(ctx)
	if err != nil {
		return false, err
	}
	if sts.caseOf(stored).BelongsToOwner() {
		return true, nil
	}

	manifest, pvcs, err := listPVCsForManifest(ctx, sts)
	if err != nil {
		return false, err
	}
	isClaim := func(pvc statefulset.PVCFields) bool { return manifest.MakesName(pvc.Metadata.Name) }
	return slices.ContainsFunc(pvcs, isClaim), nil
}

// listPVCsForManifest decodes the manifest of sts, and lists the PVCs that have the labels of
// its selector. If the operator may not list PVCs, it logs a warning and returns none, so that such an
// operator keeps working.
func listPVCsForManifest(ctx context.Context, sts *child) (statefulset.Fields, []statefulset.PVCFields, error) {
	manifest, err := statefulset.Decode(&sts.manifest.Unstructured)
	if err != nil {
		return statefulset.Fields{}, nil, refused("%w", err)
	}
	pvcs, err := sts.listLabelledPVCs(ctx, manifest)
	return manifest, pvcs, sts.warnIfNotAllowed(ctx, err)
}

// beforeApplyStatefulSet returns errSkipped if sts must not be applied in this call.
func (g *guard) beforeApplyStatefulSet(ctx context.Context, sts *child) error {
	// The call may just have granted itself access to Secrets and PVCs. If a read succeeds now, the
	// StatefulSets are inspected again.
	g.retryFailedReads(ctx)
	if g.stopsCall() {
		return errSkipped
	}

	// Once the owner has the StatefulSet, its claims no longer count as inherited. So it has to wait
	// until we know whether their password exists.
	if len(g.unread) > 0 && slices.Contains(g.statefulSets.inheriting, sts) {
		return g.skipUntilAllAreRead()
	}

	// The apply reuses the inspection's lists of PVCs, unless the call has created a PVC that they lack.
	isNewPVC := func(c *child) bool { return c.Kind == kinds.PVC && c.wasCreated }
	if slices.ContainsFunc(g.set.children, isNewPVC) {
		sts.pvcLists = nil
	}
	return nil
}

// claimNamePatterns returns patterns such as "data-db-<ordinal>", which tell a person where the data for
// a lost password is. It uses only the manifests, because the claims are no longer listed once a loss
// has been recorded.
func (g *guard) claimNamePatterns() []string {
	var patterns []string
	for _, claims := range g.claimGuards {
		for _, template := range claimTemplateNames(claims.statefulSet.manifest.Object) {
			patterns = append(patterns, template+"-"+claims.statefulSet.Key.Name+"-<ordinal>")
		}
	}
	return patterns
}
