// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package subject

import (
	"context"
	"fmt"
	"math"
	"regexp"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/test/operatortest/internal/written"
)

var statefulSetKind = schema.GroupKind{Group: "apps", Kind: "StatefulSet"}

// WholeTimeout is a poll limit so high that only WaitTimeout ends the wait.
const WholeTimeout = math.MaxInt

// stillDeleting is the timeout message for a wait for the object to disappear.
const stillDeleting = "the object is still being deleted"

// AwaitCleanup gives the operator a number of polls to remove its finalizers, and returns the
// resulting state. It is not an error if the object still exists.
func (s *Subject) AwaitCleanup(ctx context.Context, polls int) (Snapshot, error) {
	now, err := s.WaitAtMost(ctx, polls, stillDeleting, Snapshot.IsGone)
	if IsTolerable(err) {
		return s.Observe(ctx) // WaitTimeout expired first
	}
	return now, err
}

// AwaitGone waits until the object no longer exists.
func (s *Subject) AwaitGone(ctx context.Context) error {
	_, err := s.WaitUntil(ctx, stillDeleting, Snapshot.IsGone)
	return err
}

// DeleteChildren deletes children, and waits until they are gone.
func (s *Subject) DeleteChildren(ctx context.Context, children []*unstructured.Unstructured) error {
	// Delete all before waiting for any, because a PVC stays until its StatefulSet's pods are gone.
	for _, child := range children {
		if err := s.Delete(ctx, child); err != nil {
			return err
		}
	}
	for _, child := range children {
		if err := s.awaitChildGone(ctx, child); err != nil {
			return err
		}
	}
	return nil
}

// awaitChildGone waits until child no longer exists, or another object has taken its name.
func (s *Subject) awaitChildGone(ctx context.Context, child *unstructured.Unstructured) error {
	key := written.Key{GroupVersionKind: child.GroupVersionKind(), NamespacedName: client.ObjectKeyFromObject(child)}

	_, err := s.WaitUntil(ctx, fmt.Sprintf("its child %s is still being deleted", key), func(Snapshot) bool {
		stored, getErr := s.GetChild(ctx, key)
		if getErr != nil {
			return false // try again with the next poll
		}
		return stored == nil || stored.GetUID() != child.GetUID()
	})
	return err
}

// FindPVCs returns the PVCs that Kubernetes has created from the claim templates of a StatefulSet.
// An object of any other kind has none.
func (s *Subject) FindPVCs(ctx context.Context, statefulSet written.Key, templates []string) ([]*unstructured.Unstructured, error) {
	if statefulSet.GroupKind() != statefulSetKind {
		return nil, nil
	}

	var all unstructured.UnstructuredList
	all.SetGroupVersionKind(corev1.SchemeGroupVersion.WithKind("PersistentVolumeClaimList"))
	if err := s.Client.List(ctx, &all, client.InNamespace(statefulSet.Namespace)); err != nil {
		return nil, err
	}

	// Match by name, because these PVCs have no owner reference. For example, the "data" template
	// of the "main" StatefulSet yields data-main-0. Check the template's name too, since
	// data-other-main-0 belongs to "other-main".
	pvcName := regexp.MustCompile("^(.+)-" + regexp.QuoteMeta(statefulSet.Name) + `-\d+$`)
	var pvcs []*unstructured.Unstructured
	for _, pvc := range all.Items {
		if match := pvcName.FindStringSubmatch(pvc.GetName()); match != nil && slices.Contains(templates, match[1]) {
			pvcs = append(pvcs, &pvc)
		}
	}
	return pvcs, nil
}
