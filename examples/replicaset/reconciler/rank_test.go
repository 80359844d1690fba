// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package reconciler

import (
	"errors"
	"slices"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/yaml"

	ctrl "github.com/wherry-dev/wherry"
)

// Each case describes two pods in YAML, of which one must be deleted first. They differ in a detail
// that a careless ranking would miss.
func TestRankReadsAllOfAPod(t *testing.T) {
	const sidecars = `spec: {initContainers: [` +
		`{name: i}, {name: s, restartPolicy: Always}, {name: t, restartPolicy: Always}]}, `
	const cost = `metadata: {annotations: {controller.kubernetes.io/pod-deletion-cost: `

	for name, c := range map[string]struct{ goes, stays string }{
		"the container with most restarts": {
			goes:  `status: {containerStatuses: [{}, {restartCount: 3}, {}]}`,
			stays: `status: {containerStatuses: [{restartCount: 2}, {restartCount: 2}]}`,
		},
		"the sidecar with most restarts": {
			goes: sidecars + `status: {initContainerStatuses: [` +
				`{name: i}, {name: s, restartCount: 1}, {name: t}]}`,
			stays: sidecars + `status: {initContainerStatuses: [{name: i, restartCount: 9}]}`,
		},
		"Ready among other conditions": {
			goes: `status: {conditions: [` +
				`{type: Initialized, status: "True"}, {type: Ready, status: "False"}]}`,
			stays: `status: {conditions: [` +
				`{type: Initialized, status: "True"}, {type: Ready, status: "True"}]}`,
		},
		"how long a pod is not ready does not count": {
			goes: `status: {` +
				`conditions: [{type: Ready, lastTransitionTime: "2020-01-01T00:00:00Z"}], ` +
				`containerStatuses: [{restartCount: 1}]}`,
			stays: ``,
		},
		"an unknown time is the latest": {
			goes:  ``,
			stays: `metadata: {creationTimestamp: "2020-01-01T00:00:00Z"}`,
		},
		"a cost out of range is zero": {
			goes:  cost + `"9999999999"}}`,
			stays: cost + `"1"}}`,
		},
	} {
		// The pod that must go is last by name and in the list, so a tie cannot pass the test.
		goes, stays := pod("z"), pod("a")
		err := errors.Join(
			yaml.UnmarshalStrict([]byte("{"+c.goes+"}"), goes),
			yaml.UnmarshalStrict([]byte("{"+c.stays+"}"), stays),
		)

		if err != nil || podsToDelete([]corev1.Pod{*stays, *goes}, nil, 1)[0].Name != "z" {
			t.Errorf("%s: the wrong pod is deleted; error: %v", name, err)
		}
	}
}

// When it scales down, the controller first deletes from the nodes with the most related pods.
// Those are the active pods of all ReplicaSets of the same Deployment.
func TestOnlyActivePodsOfTheSameDeploymentAreRelated(t *testing.T) {
	// setOf returns a ReplicaSet that selects the pods with the label app=name. It is controlled by
	// the Deployment with the UID owner, unless that is empty.
	setOf := func(name string, owner types.UID) *appsv1.ReplicaSet {
		return set(1, func(rs *appsv1.ReplicaSet) {
			rs.Name = name
			rs.Spec.Selector.MatchLabels = map[string]string{"app": name}
			rs.OwnerReferences = []metav1.OwnerReference{{UID: owner, Controller: new(owner != "")}}
		})
	}

	invalid := setOf("invalid", "d")
	invalid.Spec.Selector.MatchExpressions = []metav1.LabelSelectorRequirement{{Operator: "Odd"}}
	tc := newTestCluster(t,
		setOf("alone", ""),
		setOf("foreign", "e"),
		invalid,
		setOf("old", "d"),
		setOf("web", "d"),
		pod("1"), // has the label app=web
		pod("2", labelled("old")),
		pod("3", labelled("alone")),
		pod("4", labelled("foreign")),
		pod("5", beingDeleted),
		pod("6", func(p *corev1.Pod) { p.Namespace = "b" }),
	)

	hasName := func(p corev1.Pod, name string) bool { return p.Name == name }
	for rs, want := range map[*appsv1.ReplicaSet][]string{
		setOf("web", "d"):  {"1", "2"},
		setOf("alone", ""): nil,
	} {
		got, err := tc.related(t.Context(), rs)
		if err != nil || !slices.EqualFunc(got, want, hasName) {
			t.Errorf("%s: got %v, %v; want %v", rs.Name, got, err, want)
		}
	}

	// The invalid selector must not hide the ReplicaSet that could adopt a pod either.
	if got := tc.adopters(t.Context(), pod("1")); !slices.Equal(got, []ctrl.Request{web}) {
		t.Errorf("beside an invalid selector, the adopters are %v; want only web", got)
	}
}
