// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package fault

import (
	"fmt"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

// A stuckObject is an object whose deletion is blocked by finalizers.
type stuckObject struct {
	key        string
	finalizers []string
}

func (s stuckObject) String() string {
	return fmt.Sprintf("%s is being deleted, but still has the finalizer %s", s.key, strings.Join(s.finalizers, ", "))
}

// stuck returns the objects whose deletion is still blocked after the last step by a finalizer that
// the controllers have added.
func (r *run) stuck() (all []stuckObject) {
	// The controllers are not responsible for finalizers that a step set when it created an object.
	stepFinalizers := map[string]bool{}
	for _, creations := range r.steps.created {
		for _, c := range creations {
			for _, name := range c.object.GetFinalizers() {
				stepFinalizers[name] = true
			}
		}
	}

	last := r.listings[len(r.listings)-1]
	for resource, object := range last.all() {
		key := keyOf(resource, object.GetNamespace(), object.GetName())
		if object.GetDeletionTimestamp() == nil || r.expected.excluded(place{key, ".metadata.finalizers"}) ||
			r.wasDeleting(resource, object) {
			continue
		}
		finalizers := slices.DeleteFunc(object.GetFinalizers(), func(name string) bool {
			return stepFinalizers[name] || isBuiltInFinalizer(name)
		})
		if len(finalizers) > 0 {
			all = append(all, stuckObject{key, finalizers})
		}
	}

	slices.SortFunc(all, func(a, b stuckObject) int { return strings.Compare(a.key, b.key) })
	return all
}

// wasDeleting reports whether an object was being deleted before the first step.
func (r *run) wasDeleting(resource string, object *unstructured.Unstructured) bool {
	return slices.ContainsFunc(r.listings[0][resource], func(old unstructured.Unstructured) bool {
		return old.GetUID() == object.GetUID() && old.GetDeletionTimestamp() != nil
	})
}

// isBuiltInFinalizer reports whether a finalizer belongs to Kubernetes itself.
func isBuiltInFinalizer(name string) bool {
	domain, _, _ := strings.Cut(name, "/")
	isGCFinalizer := name == metav1.FinalizerDeleteDependents || name == metav1.FinalizerOrphanDependents
	return isGCFinalizer || strings.HasSuffix("."+domain, ".kubernetes.io")
}

// checkFinalizers tells the user about objects that are still stuck on a finalizer at the end of a
// run without a fault.
//
// Normally this is only a hint in the report, because a finalizer may protect its object on
// purpose, and existing scenarios that end this way must keep passing. If the run used Transport or
// Call, which those scenarios do not, checkFinalizers returns an error instead.
func (r *run) checkFinalizers() error {
	stuck := r.stuck()
	if len(stuck) == 0 {
		return nil
	}

	var places []change
	for _, s := range stuck {
		places = append(places, change{place: place{s.key, ".metadata.finalizers"}})
	}
	text := fmt.Sprintf("a deletion is still pending after the last step:\n%s\nIf that is intended, add to the Scenario:\n%s",
		list(stuck), ignoreLine(places))

	if slices.ContainsFunc(r.traffic.requests, func(r *request) bool { return r.outside != nil }) {
		return problemf("%s", text)
	}
	r.report.addHints([]string{text})
	return nil
}
