// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package statefulset

import (
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	"github.com/wherry-dev/wherry/controller/keep/internal/jsontree"
)

// This file matches PVCs with the pods of a StatefulSet, which Kubernetes does by name alone. A
// StatefulSet named db with two replicas and the claim templates data and log has these:
//
//	ordinal  pod   claims
//	0        db-0  data-db-0, log-db-0
//	1        db-1  data-db-1, log-db-1
//
// The ordinals begin at spec.ordinals.start if that is set.

// Decode returns the fields of a typed or unstructured StatefulSet.
func Decode(obj metav1.Object) (Fields, error) {
	var fields Fields
	if err := jsontree.Decode(obj, &fields); err != nil {
		return Fields{}, fmt.Errorf("the StatefulSet is malformed: %w", err)
	}
	return fields, nil
}

// A Claim is a PVC that one of a StatefulSet's pods uses, or will use once it is created.
type Claim struct {
	PVCFields
	PodName string

	ordinal      int
	templateSize resource.Quantity
}

// ClaimsAmong returns those of pvcs that are claims of the pods that s asks for. That excludes the
// claims that are left from scaling down.
func (s Fields) ClaimsAmong(pvcs []PVCFields) []Claim {
	var claims []Claim
	for _, pvc := range pvcs {
		template, ordinal, found := s.claimNamed(pvc.Metadata.Name)
		if found && s.hasReplica(ordinal, 0) {
			podName := fmt.Sprintf("%s-%d", s.Metadata.Name, ordinal)
			claims = append(claims, Claim{PVCFields: pvc, PodName: podName, ordinal: ordinal, templateSize: template.Size()})
		}
	}
	return claims
}

// ClaimCount returns how many claims s has once all its pods have been created.
func (s Fields) ClaimCount() int {
	return int(ptr.Deref(s.Spec.Replicas, 1)) * len(s.Spec.Templates)
}

// FirstClaimNames returns the names of the claims of s's first pod.
func (s Fields) FirstClaimNames() []string { return s.claimNames(0) }

// MissingClaimNames returns the names of the claims of s that are not among pvcs.
func (s Fields) MissingClaimNames(pvcs []PVCFields) []string {
	exists := map[string]bool{}
	for _, pvc := range pvcs {
		exists[pvc.Metadata.Name] = true
	}

	var names []string
	for member := range ptr.Deref(s.Spec.Replicas, 1) {
		names = append(names, s.claimNames(member)...)
	}
	return slices.DeleteFunc(names, func(name string) bool { return exists[name] })
}

// claimNames returns the names of the claims of one pod. The first pod is member 0, whatever its ordinal.
func (s Fields) claimNames(member int32) []string {
	var names []string
	for _, template := range s.Spec.Templates {
		names = append(names, fmt.Sprintf("%s-%s-%d", template.Metadata.Name, s.Metadata.Name, ptr.Deref(s.Spec.Ordinals.Start, 0)+member))
	}
	return names
}

// StillNeeds reports whether s has a use for a claim of an earlier version of s. A StatefulSet with 0
// replicas is only paused, so it needs them all.
func (s Fields) StillNeeds(claim Claim) bool {
	return ptr.Deref(s.Spec.Replicas, 1) == 0 || s.hasReplica(claim.ordinal, 0)
}

// HasUndersizedPVC reports whether one of pvcs has the name of a claim of s, at any number of
// replicas, and requests less storage than its template.
func (s Fields) HasUndersizedPVC(pvcs []PVCFields) bool {
	return slices.ContainsFunc(pvcs, func(pvc PVCFields) bool {
		template, _, found := s.claimNamed(pvc.Metadata.Name)
		return found && new(pvc.Size()).Cmp(template.Size()) < 0
	})
}

// IsTerminating reports whether the claim is being deleted.
func (c Claim) IsTerminating() bool { return c.Metadata.DeletionTimestamp != nil }

// IsGrowing reports whether the claim has requested the size of its template, but its volume is
// still smaller than that.
func (c Claim) IsGrowing() bool {
	capacity := c.Status.Capacity.Storage()
	hasVolume := c.Status.Phase == corev1.ClaimBound && !capacity.IsZero()
	return hasVolume && !c.IsTerminating() && capacity.Cmp(c.Size()) < 0 && capacity.Cmp(c.templateSize) < 0
}

// AwaitsNodeResize reports whether the claim's disk has been expanded, and only its file system is
// left to be resized. Some drivers do that only when the pod next starts.
func (c Claim) AwaitsNodeResize() bool {
	isPending := func(condition corev1.PersistentVolumeClaimCondition) bool {
		return condition.Type == corev1.PersistentVolumeClaimFileSystemResizePending && condition.Status == corev1.ConditionTrue
	}
	return slices.ContainsFunc(c.Status.Conditions, isPending) ||
		c.Status.AllocatedResourceStatuses[corev1.ResourceStorage] == corev1.PersistentVolumeClaimNodeResizePending
}
