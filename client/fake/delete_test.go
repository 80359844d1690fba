// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package fake

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/wherry-dev/wherry/client"
)

// Parts of manifests.
const (
	deletedAt = `deletionTimestamp: "2000-01-01T00:00:00Z"`
	finalizer = "finalizers: [example.com/f]"
	scheduled = "spec: {nodeName: node}"
)

var removeFinalizers = mergePatch(`{"metadata":{"finalizers":null}}`)

func TestWhatRemainsOfADeletedObject(t *testing.T) {
	const held = "metadata: {generation: 4, " + finalizer + "}, " + scheduled
	const ownPeriod = "spec: {nodeName: node, terminationGracePeriodSeconds: 7}"
	inBothForms(t, func(t *testing.T, s *runtime.Scheme) {
		for _, test := range []struct {
			with          Behaviour
			kind, content string
			grace         *int64
			want          string
		}{
			{0, "v1 Pod", scheduled, new(int64(5)), "nothing"},
			{0, "v1 Pod", held, nil, "in 0s, grace null, generation 4"},
			{Identity, "v1 Pod", held, nil, "in 0s, grace 0, generation 4"},
			{Generations, "v1 Pod", held, nil, "in 0s, grace null, generation 5"},
			{GracefulPods, mouseKind, held, nil, "in 0s, grace null, generation 4"},
			{GracefulPods, "v1 Pod", scheduled, nil, "in 30s, grace 30, generation 0"},
			{GracefulPods, "v1 Pod", ownPeriod, nil, "in 7s, grace 7, generation 0"},
			{GracefulPods, "v1 Pod", ownPeriod, new(int64(9)), "in 9s, grace 9, generation 0"},
			{GracefulPods, "v1 Pod", "", nil, "nothing"},
			{GracefulPods, "v1 Pod", scheduled + ", status: {phase: Failed}", nil, "nothing"},
			{GracefulPods, "v1 Pod", scheduled + ", status: {phase: Succeeded}", nil, "nothing"},
		} {
			synctest.Test(t, func(t *testing.T) {
				obj, got := manifest(test.kind, test.content), "nothing"
				c := NewClientBuilder().WithScheme(s).WithServerBehaviour(test.with).WithObjects(obj).Build()
				must(t, c.Delete(t.Context(), obj, &client.DeleteOptions{GracePeriodSeconds: test.grace}))
				if exists(t, c, obj) {
					got = fmt.Sprintf("in %s, grace %s, generation %d",
						time.Until(obj.GetDeletionTimestamp().Time), text(obj.GetDeletionGracePeriodSeconds()), obj.GetGeneration())
				}
				equal(t, fmt.Sprint(test), got, test.want)
			})
		}
	})
}

func TestWhatHoldsATerminatingObjectWithoutFinalizers(t *testing.T) {
	const waiting = finalizer + ", deletionGracePeriodSeconds: 1"
	inBothForms(t, func(t *testing.T, s *runtime.Scheme) {
		for _, test := range []struct {
			with                    Behaviour
			kind, metadata, content string
			remains                 bool
		}{
			{0, "v1 Pod", "", scheduled, true},
			{0, "v1 Pod", waiting, scheduled, false},
			{GracefulPods, "v1 Pod", waiting, scheduled, true},
			{GracefulPods, mouseKind, waiting, scheduled, false},
			{GracefulPods, "v1 Pod", waiting, "", false},
			{GracefulPods, "v1 Pod", waiting, scheduled + ", status: {phase: Failed}", false},
			{GracefulPods, "v1 Pod", waiting, scheduled + ", status: {phase: Succeeded}", false},
			{GracefulPods, "v1 Pod", finalizer + ", deletionGracePeriodSeconds: 0", scheduled, false},
		} {
			obj := manifest(test.kind, "metadata: {"+deletedAt+", "+test.metadata+"}, "+test.content)
			c := NewClientBuilder().WithScheme(s).WithServerBehaviour(test.with).WithObjects(obj).Build()
			must(t, c.Patch(t.Context(), obj, removeFinalizers, client.DryRunAll))
			must(t, c.Patch(t.Context(), obj, removeFinalizers))
			equal(t, fmt.Sprint(test), exists(t, c, obj), test.remains)
		}
	})
}

func TestEventsOfADeletion(t *testing.T) {
	for _, test := range []struct {
		with           Behaviour
		metadata, want string
	}{
		{0, "", "DELETED x@999"},
		{0, finalizer, "MODIFIED x@1000, DELETED x@1001"},
		{0, deletedAt + ", deletionGracePeriodSeconds: 0", "DELETED x@999"},
		{0, deletedAt + ", deletionGracePeriodSeconds: 1", "MODIFIED x@1000, DELETED x@1000"},
		{ListVersions, "", "DELETED x@2"},
		{ListVersions, finalizer, "MODIFIED x@2, DELETED x@3"},
	} {
		ctx, pod := t.Context(), manifest("v1 Pod", "metadata: {"+test.metadata+"}")
		c := NewClientBuilder().WithServerBehaviour(test.with).WithObjects(pod).Build()
		w, err := c.Watch(ctx, &corev1.PodList{})
		must(t, err)
		must(t, c.Delete(ctx, pod, client.DryRunAll))
		must(t, c.Delete(ctx, pod))
		must(t, client.IgnoreNotFound(c.Patch(ctx, pod, removeFinalizers)))
		equal(t, fmt.Sprint(test), bufferedEvents(w), test.want)
	}
}

func TestDeletionHasNoFieldManager(t *testing.T) {
	ctx, pod := t.Context(), manifest("v1 Pod", scheduled)
	c := schemaless().WithServerBehaviour(GracefulPods).WithReturnManagedFields().Build()
	must(t, c.Create(ctx, pod, me))
	w, err := c.Watch(ctx, &corev1.PodList{})
	must(t, err)
	must(t, c.Delete(ctx, pod))
	must(t, c.Delete(ctx, pod, client.GracePeriodSeconds(0)))
	w.Stop()
	var got []string
	for e := range w.ResultChan() {
		got = append(got, owners(e.Object.(client.Object)))
	}
	equal(t, "owners in the events", text(got), `["me:Update","me:Update","me:Update"]`)
}

func TestDeleteAllOfWithoutANamespace(t *testing.T) {
	ctx := t.Context()
	for _, kind := range []string{"v1 Node", mouseKind} { // cluster-scoped, and of unknown scope
		c := NewClientBuilder().WithServerBehaviour(Namespaces).WithObjects(manifest(kind, "")).Build()
		must(t, c.DeleteAllOf(ctx, manifest(kind, "")))
		equal(t, kind, namesIn(listOf(t, c, kind)), "")
	}
	err := NewClientBuilder().WithServerBehaviour(Namespaces).Build().DeleteAllOf(ctx, &corev1.Pod{})
	failsWith(t, "a namespaced kind without objects", err, metav1.StatusReasonMethodNotAllowed)
}

func TestDeleteAllOfSkipsWhatSomebodyElseHasDeleted(t *testing.T) {
	ctx, c := t.Context(), NewFakeClient(cm("a", "1"), cm("a", "2"))
	must(t, AddIndex(c, &corev1.ConfigMap{}, "field", func(obj client.Object) []string {
		if obj.GetName() == "1" {
			must(t, c.Delete(ctx, obj))
		}
		return []string{"value"}
	}))
	must(t, c.DeleteAllOf(ctx, &corev1.ConfigMap{}, client.InNamespace("a"), client.MatchingFields{"field": "value"}))
	equal(t, "left", namesIn(listOf(t, c, "v1 ConfigMap")), "")
}
