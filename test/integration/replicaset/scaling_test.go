// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package replicaset_test

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	"github.com/wherry-dev/wherry/test/internal/harness"
)

// scaling contains the cases about the number of pods and the template.
var scaling = []behaviour{
	{"pods are created from the template", func(f *fixture) {
		rs := f.filledReplicaSet("web", 3, func(rs *appsv1.ReplicaSet) {
			rs.Spec.Template.Labels["tier"] = "front"
			rs.Spec.Template.Annotations = map[string]string{"note": "n"}
			rs.Spec.Template.Finalizers = []string{"example.com/hold"}
		})
		f.expectReplicas(rs, 3)
		owner := metav1.OwnerReference{APIVersion: "apps/v1", Kind: "ReplicaSet", Name: "web", UID: rs.UID, Controller: ptr.To(true), BlockOwnerDeletion: ptr.To(true)}
		for _, p := range f.podsOf(rs) {
			if len(p.OwnerReferences) != 1 || !equalRef(p.OwnerReferences[0], owner) {
				f.Errorf("pod %s has the owners %+v", p.Name, p.OwnerReferences)
			}
			if !maps.Equal(p.Labels, rs.Spec.Template.Labels) || p.Annotations["note"] != "n" || !slices.Equal(p.Finalizers, rs.Spec.Template.Finalizers) {
				f.Errorf("pod %s does not match the template: %+v", p.Name, p.ObjectMeta)
			}
			if p.GenerateName != "web-" || p.Spec.Containers[0].Image != containers[0].Image {
				f.Errorf("pod %s: generateName %q, image %q", p.Name, p.GenerateName, p.Spec.Containers[0].Image)
			}
			f.removeFinalizers(&p)
		}
	}},
	{"scaling up keeps the existing pods", func(f *fixture) {
		rs := f.filledReplicaSet("web", 1)
		old := names(f.podsOf(rs))
		f.scale(rs, 4)
		f.expectReplicas(rs, 4)
		if !slices.Contains(names(f.podsOf(rs)), old[0]) {
			f.Errorf("pod %s was deleted while scaling up", old[0])
		}
	}},
	{"scaling down creates no pods", func(f *fixture) {
		rs := f.filledReplicaSet("web", 5)
		old := names(f.podsOf(rs))
		f.scale(rs, 2)
		f.expectReplicas(rs, 2)
		for _, name := range names(f.podsOf(rs)) {
			if !slices.Contains(old, name) {
				f.Errorf("pod %s is new", name)
			}
		}
	}},
	{"scaling to zero deletes all pods", func(f *fixture) {
		rs := f.filledReplicaSet("web", 3)
		f.scale(rs, 0)
		f.expectReplicas(rs, 0)
		if left := f.pods(); len(left) > 0 {
			f.Errorf("%v still exist", names(left))
		}
	}},
	{"a new ReplicaSet with zero replicas is observed", func(f *fixture) {
		f.expectReplicas(f.replicaSet("web", 0), 0)
		if n := f.requests("POST", "pods", false); n > 0 {
			f.Errorf("%d pods were created", n)
		}
	}},
	{"no number of replicas means one", func(f *fixture) {
		f.expectReplicas(f.replicaSet("web", 0, func(rs *appsv1.ReplicaSet) { rs.Spec.Replicas = nil }), 1)
	}},
	{"a deleted pod is replaced", func(f *fixture) {
		rs := f.filledReplicaSet("web", 2)
		gone := f.podsOf(rs)[0]
		f.delete(&gone, immediately)
		f.eventually(func() error {
			if slices.Contains(names(f.podsOf(rs)), gone.Name) {
				return fmt.Errorf("%s still exists", gone.Name)
			}
			return nil
		})
		f.expectReplicas(rs, 2)
	}},
	{"scaling by many pods creates and deletes exactly as many as needed", func(f *fixture) {
		rs := f.replicaSet("web", 60)
		f.expectReplicas(rs, 60)
		f.scale(rs, 7)
		f.expectReplicas(rs, 7)
		f.scale(rs, 30)
		f.expectReplicas(rs, 30)
		if made, deleted := f.requests("POST", "pods", false), f.requests("DELETE", "pods", false); made != 83 || deleted != 53 {
			f.Errorf("%d pods were created and %d deleted, want 83 and 53", made, deleted)
		}
	}},
	{"the last of several quick changes wins", func(f *fixture) {
		rs := f.replicaSet("web", 5)
		for _, n := range []int{0, 7, 1, 4, 2} {
			f.scale(rs, n)
		}
		f.expectReplicas(rs, 2)
	}},
	{"a new template applies only to new pods", func(f *fixture) {
		rs := f.filledReplicaSet("web", 2)
		old := names(f.podsOf(rs))
		f.merge(rs, `{"spec":{"template":{"metadata":{"labels":{"version":"2"}},"spec":{"containers":[{"name":"c","image":"example.com/c:2"}]}}}}`)
		f.expectReplicas(rs, 2)
		if got := names(f.podsOf(rs)); !slices.Equal(got, old) {
			f.Errorf("the pods are %v, were %v", got, old)
		}
		f.scale(rs, 3)
		f.expectReplicas(rs, 3)
		for _, p := range f.podsOf(rs) {
			isOld := slices.Contains(old, p.Name)
			if image := p.Spec.Containers[0].Image; isOld != (image == containers[0].Image) || isOld != (p.Labels["version"] == "") {
				f.Errorf("pod %s (old: %v) has the image %s and the labels %v", p.Name, isOld, image, p.Labels)
			}
		}
	}},
	{"the longest allowed name", func(f *fixture) {
		long := strings.Repeat("a", 63) + "." + strings.Repeat("b", 63) + "." + strings.Repeat("c", 63) + "." + strings.Repeat("d", 61)
		f.expectReplicas(f.replicaSet(long, 2), 2)
	}},
	{"nothing is written without a change", func(f *fixture) {
		rs := f.filledReplicaSet("web", 3)
		pod := f.podsOf(rs)[0]
		f.changeStatus(&pod, readySince(0))
		f.expectStatus(rs, 3, 3, 1, 1, 0)
		before := f.writes()
		f.consistently(func() error {
			if n := f.writes(); n != before {
				return fmt.Errorf("%d writes without a change", n-before)
			}
			return nil
		})
	}},
	{"a new ReplicaSet with the name of a deleted one", func(f *fixture) {
		harness.Need(f, harness.Collector)
		first := f.filledReplicaSet("web", 2)
		f.delete(first, background)
		second := f.filledReplicaSet("web", 3)
		f.expectReplicas(second, 3)
		f.eventually(func() error {
			if left := f.podsOf(first); len(left) > 0 {
				return fmt.Errorf("%v of the first ReplicaSet still exist", names(left))
			}
			return nil
		})
	}},
	{"two ReplicaSets in one namespace manage their own pods", func(f *fixture) {
		web := f.replicaSet("web", 3)
		db := f.replicaSet("db", 2, func(rs *appsv1.ReplicaSet) {
			rs.Spec.Selector.MatchLabels, rs.Spec.Template.Labels = app("db"), app("db")
		})
		f.expectReplicas(web, 3)
		f.expectReplicas(db, 2)
		f.scale(web, 1)
		f.expectReplicas(web, 1)
		f.expectReplicas(db, 2)
	}},
	{"a selector with expressions", func(f *fixture) {
		other := f.pod("other", labelled("batch"))
		rs := f.replicaSet("web", 2, func(rs *appsv1.ReplicaSet) {
			rs.Spec.Selector = &metav1.LabelSelector{MatchExpressions: []metav1.LabelSelectorRequirement{
				{Key: "app", Operator: metav1.LabelSelectorOpIn, Values: []string{"web", "db"}},
				{Key: "canary", Operator: metav1.LabelSelectorOpDoesNotExist},
			}}
		})
		db := f.pod("db", labelled("db"), deletionCost(highCost))
		canary := f.pod("canary", func(p *corev1.Pod) { p.Labels = map[string]string{"app": "web", "canary": "yes"} })
		f.awaitController(db, rs)
		f.expectReplicas(rs, 2)
		f.expectUnchanged(other)
		f.expectUnchanged(canary)
		f.awaitNoController(canary)
	}},
}

func equalRef(a, b metav1.OwnerReference) bool {
	return a.APIVersion == b.APIVersion && a.Kind == b.Kind && a.Name == b.Name && a.UID == b.UID &&
		ptr.Equal(a.Controller, b.Controller) && ptr.Equal(a.BlockOwnerDeletion, b.BlockOwnerDeletion)
}

// controllerOf returns the controller of a pod in words.
func controllerOf(p *corev1.Pod) string {
	if ref := metav1.GetControllerOf(p); ref != nil {
		return ref.Kind + " " + ref.Name
	}
	return "none"
}
