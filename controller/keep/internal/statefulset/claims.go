// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package statefulset

import (
	"maps"
	"reflect"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/api/equality"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/utils/ptr"

	"github.com/wherry-dev/wherry/controller/keep/internal/jsontree"
)

// This file relates a StatefulSet to its claims: the PVCs that Kubernetes makes from its claim
// templates, one from each template for each member.

// HasClaimTemplates reports whether manifest, a StatefulSet, has claim templates.
func HasClaimTemplates(manifest jsontree.Object) bool {
	templates, _ := jsontree.At(manifest, "spec", "volumeClaimTemplates").([]any)
	return len(templates) > 0
}

// MayRestartPods reports whether changing a StatefulSet from before to after can make Kubernetes
// delete the pod of a member that still has a use for its data. That includes a pause at 0
// replicas, but no other scaling.
func MayRestartPods(before, after jsontree.Object) bool {
	changes := func(field string) bool {
		return !reflect.DeepEqual(jsontree.At(before, "spec", field), jsontree.At(after, "spec", field))
	}
	pauses := changes("replicas") && jsontree.At(after, "spec", "replicas") == int64(0)
	return pauses || changes("template") || changes("updateStrategy")
}

// claimNamed finds the template and the ordinal for which s would make a PVC with this name.
func (s Fields) claimNamed(name string) (template PVCFields, ordinal int, found bool) {
	for _, template := range s.Spec.Templates {
		if ordinal, matches := s.ordinalOf(name, template.Metadata.Name); matches {
			return template, ordinal, true
		}
	}
	return PVCFields{}, 0, false
}

// MakesName reports whether s would give this name to a claim, at any number of replicas.
func (s Fields) MakesName(name string) bool {
	_, _, found := s.claimNamed(name)
	return found
}

// MayHaveMade reports whether pvc looks as if s had made it. A PVC that a person has restored from a
// snapshot does not, because its data source differs from the template's.
func (s Fields) MayHaveMade(pvc PVCFields) bool {
	template, _, found := s.claimNamed(pvc.Metadata.Name)
	return found && s.selects(pvc) && pvc.sourceName() == template.sourceName()
}

// sourceName returns the name of the object from which the volume is filled, or "".
func (p PVCFields) sourceName() string {
	switch {
	case p.Spec.DataSourceRef != nil:
		return p.Spec.DataSourceRef.Name
	case p.Spec.DataSource != nil:
		return p.Spec.DataSource.Name
	}
	return ""
}

// selects reports whether pvc has the selector's labels, which Kubernetes puts on every claim.
func (s Fields) selects(pvc PVCFields) bool {
	return labels.SelectorFromValidatedSet(s.Spec.Selector.MatchLabels).Matches(labels.Set(pvc.Metadata.Labels))
}

// Inherits reports whether pvc is a claim that a member of s would use, and that was made before
// its owner was created.
func (s Fields) Inherits(pvc PVCFields, ownerCreated metav1.Time) bool {
	// A pause or an autoscaler hides how many members there will be.
	extraReplicas := 0
	if ptr.Deref(s.Spec.Replicas, 0) == 0 {
		extraReplicas = laterReplicas
	}

	_, ordinal, found := s.claimNamed(pvc.Metadata.Name)
	isOfMember := found && s.hasReplica(ordinal, extraReplicas) && s.selects(pvc)
	return isOfMember && pvc.Metadata.DeletionTimestamp == nil && pvc.Metadata.CreationTimestamp.Before(&ownerCreated)
}

// changedSpecFields returns the paths of the fields in which the spec of the claim template p
// differs from that of old, apart from the size.
func (p PVCFields) changedSpecFields(old PVCFields) (paths []string) {
	if equality.Semantic.DeepEqual(p.immutablePart(), old.immutablePart()) {
		return nil
	}

	// Both were decoded from JSON, so they can be encoded.
	before, _ := jsontree.Of(new(old.immutablePart()))
	after, _ := jsontree.Of(new(p.immutablePart()))
	all := maps.Clone(before)
	maps.Copy(all, after)
	for _, name := range slices.Sorted(maps.Keys(all)) {
		if !reflect.DeepEqual(before[name], after[name]) {
			paths = append(paths, "spec."+name)
		}
	}
	return paths
}

// TemplateChanges describes how the claim templates of desired differ from those of old. It
// returns "" if they don't.
func TemplateChanges(old, desired Fields) string {
	var changes []string
	for _, template := range desired.Spec.Templates {
		name := template.Metadata.Name
		before := old.template(name)
		if before.Metadata.Name != name {
			changes = append(changes, "the claim template "+name+" is new")
			continue
		}

		paths := template.changedSpecFields(before)
		if !template.Size().Equal(before.Size()) {
			paths = append(paths, "spec.resources.requests.storage")
		}
		if !maps.Equal(template.Metadata.Labels, before.Metadata.Labels) {
			paths = append(paths, "metadata.labels")
		}
		if !maps.Equal(template.Metadata.Annotations, before.Metadata.Annotations) {
			paths = append(paths, "metadata.annotations")
		}
		for _, path := range paths {
			changes = append(changes, path+" has changed in the claim template "+name)
		}
	}

	for _, template := range old.Spec.Templates {
		if name := template.Metadata.Name; desired.template(name).Metadata.Name != name {
			changes = append(changes, "the claim template "+name+" is gone")
		}
	}
	return strings.Join(changes, ", and ")
}
