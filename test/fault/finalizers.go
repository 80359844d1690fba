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

// stuckObject is a deleted object that stays for its finalizers.
type stuckObject struct {
	key        string
	finalizers []string
}

func (s stuckObject) String() string {
	return fmt.Sprintf("%s is deleted, but keeps the finalizer %s", s.key, strings.Join(s.finalizers, ", "))
}

// stuck returns the objects that keep a finalizer of the controllers after the last step.
func (r *run) stuck() (all []stuckObject) {
	given := map[string]bool{} // finalizers that the controllers have not added
	for _, creations := range r.steps.created {
		for _, c := range creations {
			for _, name := range c.object.GetFinalizers() {
				given[name] = true
			}
		}
	}
	last := r.listings[len(r.listings)-1]
	for resource, object := range last.all() {
		key := keyOf(resource, object.GetNamespace(), object.GetName())
		if object.GetDeletionTimestamp() == nil || r.expected.excluded(place{key, ".metadata.finalizers"}) || r.wasDeleting(resource, object) {
			continue
		}
		own := slices.DeleteFunc(object.GetFinalizers(), func(name string) bool { return given[name] || isBuiltInFinalizer(name) })
		if len(own) > 0 {
			all = append(all, stuckObject{key, own})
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

func isBuiltInFinalizer(name string) bool {
	domain, _, _ := strings.Cut(name, "/")
	ofCollector := name == metav1.FinalizerDeleteDependents || name == metav1.FinalizerOrphanDependents
	return ofCollector || strings.HasSuffix("."+domain, ".kubernetes.io")
}

// checkFinalizers reports stuck objects of a run without a fault. A finalizer may protect its object on purpose, and scenarios that
// end like this have always passed. So it is an error only with outside calls, which those scenarios do not have.
func (r *run) checkFinalizers() error {
	stuck := r.stuck()
	if len(stuck) == 0 {
		return nil
	}
	var places []change
	for _, s := range stuck {
		places = append(places, change{place: place{s.key, ".metadata.finalizers"}})
	}
	text := fmt.Sprintf("a deletion does not end after the last step:\n%s\nIf that is on purpose, add to the Scenario:\n%s",
		list(stuck), ignoreLine(places))
	if slices.ContainsFunc(r.traffic.requests, func(r *request) bool { return r.outside != nil }) {
		return problemf("%s", text)
	}
	r.report.addHints([]string{text})
	return nil
}
