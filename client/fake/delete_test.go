// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package fake

import (
	"testing"
	"testing/synctest"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/internal/expect"
)

// Parts of manifests, in YAML.
const (
	terminatingYAML = `deletionTimestamp: "2000-01-01T00:00:00Z"`
	finalizerYAML   = "finalizers: [example.com/f]"

	scheduledYAML = "spec: {nodeName: node}"
	failedYAML    = scheduledYAML + ", status: {phase: Failed}"
	succeededYAML = scheduledYAML + ", status: {phase: Succeeded}"
)

// deletionState is what remains of an object after Delete.
type deletionState struct {
	gone         bool
	deletedIn    time.Duration // from now to the deletionTimestamp
	graceSeconds *int64
	generation   int64
}

type deletionCase struct {
	behaviour    Behaviour
	obj          *unstructured.Unstructured
	graceSeconds *int64 // passed to Delete
	want         deletionState
}

// run deletes the object, and checks what remains of it. The clock stands still.
func (test deletionCase) run(t *testing.T) {
	withAndWithoutGoTypes(t, func(t *testing.T, s *runtime.Scheme) {
		synctest.Test(t, func(t *testing.T) {
			obj := test.obj.DeepCopy()
			c := NewClientBuilder().WithScheme(s).WithServerBehaviour(test.behaviour).WithObjects(obj).Build()

			must(t, c.Delete(t.Context(), obj, &client.DeleteOptions{GracePeriodSeconds: test.graceSeconds}))

			got := deletionState{gone: true}
			if exists(t, c, obj) { // also refreshes obj
				got = deletionState{
					deletedIn:    time.Until(obj.GetDeletionTimestamp().Time),
					graceSeconds: obj.GetDeletionGracePeriodSeconds(),
					generation:   obj.GetGeneration(),
				}
			}
			expect.Equal(t, "state after Delete", got, test.want)
		})
	})
}

// By default, only a finalizer keeps a deleted object. With GracefulPods, a Pod that is running on
// a node also stays for its grace period.
func TestWhatRemainsOfADeletedObject(t *testing.T) {
	const withFinalizer = "metadata: {generation: 4, " + finalizerYAML + "}, " + scheduledYAML
	const withGracePeriod = "spec: {nodeName: node, terminationGracePeriodSeconds: 7}"
	gone := deletionState{gone: true}
	tests := map[string]deletionCase{
		"grace period is ignored by default": {
			obj: manifest(podKind, scheduledYAML), graceSeconds: new(int64(5)),
			want: gone,
		},
		"finalizer keeps the object": {
			obj:  manifest(podKind, withFinalizer),
			want: deletionState{generation: 4},
		},
		"Identity records a grace period of zero": {
			behaviour: Identity, obj: manifest(podKind, withFinalizer),
			want: deletionState{graceSeconds: new(int64(0)), generation: 4},
		},
		"Generations counts the deletion": {
			behaviour: Generations, obj: manifest(podKind, withFinalizer),
			want: deletionState{generation: 5},
		},
		"other kinds get no grace period": {
			behaviour: GracefulPods, obj: manifest(customKind, withFinalizer),
			want: deletionState{generation: 4},
		},
		"default grace period": {
			behaviour: GracefulPods, obj: manifest(podKind, scheduledYAML),
			want: deletionState{deletedIn: 30 * time.Second, graceSeconds: new(int64(30))},
		},
		"grace period of the Pod": {
			behaviour: GracefulPods, obj: manifest(podKind, withGracePeriod),
			want: deletionState{deletedIn: 7 * time.Second, graceSeconds: new(int64(7))},
		},
		"grace period of the call": {
			behaviour: GracefulPods, obj: manifest(podKind, withGracePeriod), graceSeconds: new(int64(9)),
			want: deletionState{deletedIn: 9 * time.Second, graceSeconds: new(int64(9))},
		},
		"unscheduled Pod": {behaviour: GracefulPods, obj: emptyManifest(podKind), want: gone},
		"failed Pod":      {behaviour: GracefulPods, obj: manifest(podKind, failedYAML), want: gone},
		"succeeded Pod":   {behaviour: GracefulPods, obj: manifest(podKind, succeededYAML), want: gone},
	}
	for name, test := range tests {
		t.Run(name, test.run)
	}
}

// Removing the last finalizer removes a terminating object, unless it is a running Pod in its grace
// period. An object that had no finalizer to remove stays too.
func TestWhatHoldsATerminatingObjectWithoutFinalizers(t *testing.T) {
	const (
		noFinalizer = "metadata: {" + terminatingYAML + "}, "
		inGrace     = "metadata: {deletionGracePeriodSeconds: 1, " + terminatingYAML + ", " + finalizerYAML + "}, "
		noGrace     = "metadata: {deletionGracePeriodSeconds: 0, " + terminatingYAML + ", " + finalizerYAML + "}, "
	)
	tests := map[string]struct {
		behaviour  Behaviour
		obj        *unstructured.Unstructured
		wantExists bool
	}{
		"no finalizer": {obj: manifest(podKind, noFinalizer+scheduledYAML), wantExists: true},
		"running Pod":  {behaviour: GracefulPods, obj: manifest(podKind, inGrace+scheduledYAML), wantExists: true},

		"without GracefulPods": {obj: manifest(podKind, inGrace+scheduledYAML)},
		"not a Pod":            {behaviour: GracefulPods, obj: manifest(customKind, inGrace+scheduledYAML)},
		"unscheduled Pod":      {behaviour: GracefulPods, obj: manifest(podKind, inGrace)},
		"failed Pod":           {behaviour: GracefulPods, obj: manifest(podKind, inGrace+failedYAML)},
		"succeeded Pod":        {behaviour: GracefulPods, obj: manifest(podKind, inGrace+succeededYAML)},
		"grace period of zero": {behaviour: GracefulPods, obj: manifest(podKind, noGrace+scheduledYAML)},
	}
	withAndWithoutGoTypes(t, func(t *testing.T, s *runtime.Scheme) {
		for name, test := range tests {
			t.Run(name, func(t *testing.T) {
				obj := test.obj.DeepCopy()
				c := NewClientBuilder().WithScheme(s).WithServerBehaviour(test.behaviour).WithObjects(obj).Build()

				must(t, c.Patch(t.Context(), obj, removeFinalizers, client.DryRunAll)) // must not remove it
				must(t, c.Patch(t.Context(), obj, removeFinalizers))

				expect.Equal(t, "the object exists", exists(t, c, obj), test.wantExists)
			})
		}
	})
}

// An event is written as "TYPE name@resourceVersion". The Pod "x" starts at version 999, or at 1
// with ListVersions.
func TestEventsOfADeletion(t *testing.T) {
	tests := map[string]struct {
		behaviour      Behaviour
		metadata, want string
	}{
		"plain":     {want: "DELETED x@999"},
		"finalizer": {metadata: finalizerYAML, want: "MODIFIED x@1000, DELETED x@1001"},
		"terminating without a grace period": {
			metadata: terminatingYAML + ", deletionGracePeriodSeconds: 0",
			want:     "DELETED x@999",
		},
		"terminating with a grace period, which is first set to zero": {
			metadata: terminatingYAML + ", deletionGracePeriodSeconds: 1",
			want:     "MODIFIED x@1000, DELETED x@1000",
		},
		"ListVersions": {behaviour: ListVersions, want: "DELETED x@2"},
		"ListVersions and a finalizer": {
			behaviour: ListVersions, metadata: finalizerYAML,
			want: "MODIFIED x@2, DELETED x@3",
		},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			ctx := t.Context()
			pod := manifest(podKind, "metadata: {"+test.metadata+"}")
			c := NewClientBuilder().WithServerBehaviour(test.behaviour).WithObjects(pod).Build()
			w, err := c.Watch(ctx, &corev1.PodList{})
			must(t, err)

			must(t, c.Delete(ctx, pod, client.DryRunAll)) // sends no event
			must(t, c.Delete(ctx, pod))
			must(t, client.IgnoreNotFound(c.Patch(ctx, pod, removeFinalizers)))

			expect.Equal(t, "events", bufferedEvents(w), test.want)
		})
	}
}

// Delete changes an object's metadata, but adds no entry to its managedFields.
func TestDeletionHasNoFieldManager(t *testing.T) {
	ctx := t.Context()
	c := schemalessBuilder().WithServerBehaviour(GracefulPods).WithReturnManagedFields().Build()
	pod := manifest(podKind, scheduledYAML)
	must(t, c.Create(ctx, pod, ownerMe))
	w, err := c.Watch(ctx, &corev1.PodList{})
	must(t, err)

	must(t, c.Delete(ctx, pod))                               // MODIFIED
	must(t, c.Delete(ctx, pod, client.GracePeriodSeconds(0))) // MODIFIED and DELETED
	w.Stop()

	var managers []string
	for event := range w.ResultChan() {
		managers = append(managers, owners(event.Object.(client.Object)))
	}
	const onlyCreator = "me:Update"
	expect.Equal(t, "managers in each event", managers, []string{onlyCreator, onlyCreator, onlyCreator})
}

// DeleteAllOf needs a namespace only if the kind is known to be namespaced.
func TestDeleteAllOfWithoutANamespace(t *testing.T) {
	for scope, kind := range map[string]string{"cluster-scoped": "v1 Node", "unknown scope": customKind} {
		c := NewClientBuilder().WithServerBehaviour(Namespaces).WithObjects(emptyManifest(kind)).Build()

		must(t, c.DeleteAllOf(t.Context(), emptyManifest(kind)))

		expect.Equal(t, scope+": remaining objects", listNames(t, c, kind), "")
	}

	empty := NewClientBuilder().WithServerBehaviour(Namespaces).Build()
	err := empty.DeleteAllOf(t.Context(), &corev1.Pod{})
	failsWith(t, "namespaced kind", err, metav1.StatusReasonMethodNotAllowed)
}

func TestDeleteAllOfSkipsWhatSomebodyElseHasDeleted(t *testing.T) {
	ctx, c := t.Context(), NewFakeClient(cm("a", "1"), cm("a", "2"))
	// The index function runs between listing and deleting, so it can play a concurrent client.
	deleteFirst := func(obj client.Object) []string {
		if obj.GetName() == "1" {
			must(t, c.Delete(ctx, obj))
		}
		return []string{"value"}
	}
	must(t, AddIndex(c, &corev1.ConfigMap{}, "metadata.name", deleteFirst))

	must(t, c.DeleteAllOf(ctx, &corev1.ConfigMap{}, client.InNamespace("a"), client.MatchingFields{"metadata.name": "value"}))

	expect.Equal(t, "remaining ConfigMaps", listNames(t, c, configMapKind), "")
}
