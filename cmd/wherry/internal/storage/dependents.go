// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
)

// rewriteDependents finds the objects of any kind that are owned by an object of the CRD, and
// updates owner references that name an old version to the storage version. The garbage collector
// looks up an owner at the referenced version, so once that version is removed, it would never
// delete the dependent.
//
// Failing to list a resource causes only a warning, because most clusters have some resource that
// is unavailable or forbidden.
func rewriteDependents(ctx context.Context, m *migration) error {
	m.say("Looking for owner references to an old version across all resources.")
	resources, unchecked, err := discover(ctx, m)
	if err != nil {
		return err
	}

	p := &dependentsPass{pass: pass{migration: m}}
	for _, resource := range resources {
		err := m.eachObject(ctx, resource, func(obj *metav1.PartialObjectMetadata) error { return p.rewrite(ctx, resource, obj) })
		if errors.Is(err, errGaveUp) || ctx.Err() != nil {
			return p.outcome(cmp.Or(err, ctx.Err()))
		}
		if err != nil {
			unchecked = append(unchecked, err.Error())
		}
	}

	m.say("Objects with owner references to an old version: %d.", p.moved)
	if p.repaired > 0 {
		m.say("Objects whose owner references an earlier run still managed: %d. "+
			"If your operator has released any with server-side apply, check that their references are gone.", p.repaired)
	}
	if len(unchecked) > 0 {
		m.say("Warning: some resources were not checked. "+
			"Objects of these types that are owned by a %s may not be deleted with their owner.\n  %s",
			m.crd.Spec.Names.Kind, strings.Join(unchecked, "\n  "))
		m.say("Another run finds these references only if their version is deprecated or no longer served.")
	}
	return p.outcome(nil)
}

// A dependentsPass patches the owner references of objects across all resources, and counts them
// for the report.
type dependentsPass struct {
	pass
	moved    int // the objects whose owner references were updated
	repaired int // the objects that only had this command as a field manager, from an earlier run
}

// rewrite updates the owner references of obj, which takes two patches. The first changes the
// references, and as a side effect makes this command their field manager. The second hands them
// back to their former managers (managers.go explains why). Like pass.patch, rewrite returns an
// error only if the whole pass must stop.
func (p *dependentsPass) rewrite(ctx context.Context, resource schema.GroupVersionResource, obj *metav1.PartialObjectMetadata) error {
	if !slices.ContainsFunc(obj.OwnerReferences, p.crd.isKindOf) {
		return nil
	}

	var formerManagers []metav1.ManagedFieldsEntry
	move := func(current *metav1.PartialObjectMetadata) (changes, bool) {
		formerManagers = current.ManagedFields // after a conflict, current is newer than obj
		return p.crd.moveOwnerReferences(current)
	}
	giveBack := func(current *metav1.PartialObjectMetadata) (changes, bool) {
		return giveBackFields(current, formerManagers)
	}

	moved, err := p.patch(ctx, resource, obj, move)
	if err != nil {
		return err
	}
	if moved != nil {
		p.moved++
		_, err = p.patch(ctx, resource, moved, giveBack)
		return err
	}

	// The references were not updated, but an earlier run may have sent only the first patch. If so,
	// remove this command as their field manager. The former manager is unknown by now, but it regains
	// a reference the next time it applies it.
	repaired, err := p.patch(ctx, resource, obj, giveBack)
	if repaired != nil {
		p.repaired++
	}
	return err
}

// isKindOf reports whether owner is an object of the CRD, in any version.
func (d *definition) isKindOf(owner metav1.OwnerReference) bool {
	return owner.Kind == d.Spec.Names.Kind && strings.HasPrefix(owner.APIVersion, d.Spec.Group+"/")
}

// moveOwnerReferences returns the changes that update the owner references of obj to the storage
// version, and reports whether any reference needs updating.
func (d *definition) moveOwnerReferences(obj *metav1.PartialObjectMetadata) (changes, bool) {
	owners := slices.Clone(obj.OwnerReferences)
	moved := false
	for i, owner := range owners {
		if owner.Kind == d.Spec.Names.Kind && d.namesOld(owner.APIVersion) {
			owners[i].APIVersion, moved = d.storageAPIVersion(), true
		}
	}
	return changes{ResourceVersion: obj.ResourceVersion, OwnerReferences: owners}, moved
}
