// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package behaviour

import (
	"context"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"
)

// Each case runs on controller-runtime (upstream) and on Wherry. o.expect takes a label, the
// observed value and the expected one. Errors are compared by kind, and nil is "ok".

// fakeWithReplicaSet returns a fake client that returns managedFields, and the ReplicaSet ns/a in
// it. That has a finalizer and the resourceVersion 1.
func fakeWithReplicaSet(t *testing.T) (client.Client, *appsv1.ReplicaSet) {
	c := newFake().WithReturnManagedFields().Build()
	rs := replicaSet("ns", "a")
	rs.Finalizers = []string{"example.com/f"}
	must(t, c.Create(t.Context(), rs))
	return c, rs
}

// fakeWriteCases are edge cases in which both fake clients agree.
func fakeWriteCases() []testCase {
	return inArea("fake client", []testCase{
		{name: "an apply patch in YAML, without a name", run: yamlApplyPatch},
		{name: "the last finalizer of a scheduled pod", run: scheduledPodIsDeleted},
		{name: "a locked patch of an absent object", run: lockWithoutVersion},
		{name: "AddIndex behind an interceptor", run: addIndexUnwraps},
	})
}

// yamlApplyPatch checks that such a patch creates and then updates the object that the call names.
func yamlApplyPatch(t *testing.T, o *outcome) {
	c := newFake().Build()
	for _, value := range []string{"created", "changed"} {
		manifest := "apiVersion: v1\nkind: ConfigMap\nmetadata: {namespace: ns}\ndata:\n  key: " + value
		patch := client.RawPatch(types.ApplyPatchType, []byte(manifest))
		err := c.Patch(t.Context(), newConfigMap("ns", "a", nil), patch, client.FieldOwner("me"))
		o.expect(t, value, err, "ok")

		var got corev1.ConfigMap
		o.expect(t, "get", c.Get(t.Context(), objectKey("ns", "a"), &got), "ok")
		o.expect(t, "data", got.Data, map[string]string{"key": value})
	}
}

// scheduledPodIsDeleted checks that a pod disappears with its last finalizer. There is no kubelet
// that could end a grace period.
func scheduledPodIsDeleted(t *testing.T, o *outcome) {
	deletedByCall := pod("ns", "a")
	deletedByCall.Spec.NodeName = "node"
	deletedByCall.Finalizers = []string{"example.com/f"}
	alreadyTerminating := deletedByCall.DeepCopy()
	alreadyTerminating.Name = "b"
	alreadyTerminating.DeletionTimestamp = new(metav1.Now())
	c := newFake().WithObjects(deletedByCall, alreadyTerminating).Build()
	must(t, c.Delete(t.Context(), deletedByCall))

	for _, p := range []*corev1.Pod{deletedByCall, alreadyTerminating} {
		must(t, c.Get(t.Context(), client.ObjectKeyFromObject(p), p))
		o.expect(t, "has a grace period", p.DeletionGracePeriodSeconds != nil, false)

		p.Finalizers = nil
		o.expect(t, "update", c.Update(t.Context(), p), "ok")
		o.expect(t, "get", c.Get(t.Context(), client.ObjectKeyFromObject(p), p), "NotFound")
	}
}

// lockWithoutVersion checks that NotFound takes precedence over the error that an optimistic lock
// has no resourceVersion.
func lockWithoutVersion(t *testing.T, o *outcome) {
	c, _ := fakeWithReplicaSet(t)
	for _, test := range []struct{ name, want string }{
		{name: "absent", want: "NotFound"},
		{name: "a", want: "error"},
	} {
		rs := replicaSet("ns", test.name)
		patch := client.MergeFromWithOptions(rs.DeepCopy(), client.MergeFromWithOptimisticLock{})

		o.expect(t, test.name, c.Patch(t.Context(), rs, patch), test.want)
		o.expect(t, "its status", c.Status().Patch(t.Context(), rs, patch), test.want)
	}
}

// addIndexUnwraps checks that AddIndex finds the fake client inside a wrapper.
func addIndexUnwraps(t *testing.T, o *outcome) {
	c := interceptor.NewClient(newFake().Build(), interceptor.Funcs{})
	o.expect(t, "add", fake.AddIndex(c, &corev1.Pod{}, "x", indexNothing), "ok")
}

// fakeServerCases are those in which only Wherry's fake client behaves like a real client and
// server.
func fakeServerCases() []testCase {
	return inArea("fake client", []testCase{
		{name: "a context that has ended", run: fakeWithCanceledContext,
			why: "a call with a context that has ended fails"},
		{name: "an update of a custom resource without a version", run: unconditionalWrite,
			why: "a write of a custom resource without a resourceVersion is Invalid"},
		{name: "delete a collection by a field", run: deleteAllOfByField,
			why: "field selectors also apply to DeleteAllOf and watches"},
		{name: "a stale dry run", run: staleDryRun,
			why: "a dry run has the result and the errors of the write"},
		{name: "a changed deletionTimestamp", run: patchDeletionTimestamp,
			why: "setting a deletionTimestamp is Invalid, and changing one is ignored"},
		{name: "empty managedFields", run: emptyManagedFields,
			why: "an update with empty managedFields keeps them"},
		{name: "list by name", run: listByNameWithoutIndex,
			why: "metadata.name needs no index"},
	})
}

// fakeWithCanceledContext checks whether a call looks at its context.
func fakeWithCanceledContext(t *testing.T, o *outcome) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()

	err := newFake().Build().Create(ctx, newConfigMap("ns", "a", nil))
	o.expect(t, "create", err, perLibrary{upstream: "ok", wherry: "canceled"})
}

// unconditionalWrite checks writes without a resourceVersion, which custom resources do not allow.
func unconditionalWrite(t *testing.T, o *outcome) {
	c := newFake().Build()
	must(t, c.Create(t.Context(), widget("ns", "a")))

	err := c.Update(t.Context(), widget("ns", "a"))
	o.expect(t, "update", err, perLibrary{upstream: "Conflict", wherry: "Invalid"})

	err = c.Patch(t.Context(), widget("ns", "a"), mergePatch(`{"metadata":{"resourceVersion":null}}`))
	o.expect(t, "patch", err, perLibrary{upstream: "ok", wherry: "Invalid"})
}

// deleteAllOfByField checks whether "a" survives a deletion that selects the name "b".
func deleteAllOfByField(t *testing.T, o *outcome) {
	c := newFake().WithObjects(newConfigMap("ns", "a", nil)).Build()

	onlyB := client.MatchingFields{"metadata.name": "b"}
	o.expect(t, "delete", c.DeleteAllOf(t.Context(), &corev1.ConfigMap{}, client.InNamespace("ns"), onlyB), "ok")

	err := c.Get(t.Context(), objectKey("ns", "a"), &corev1.ConfigMap{})
	o.expect(t, "get", err, perLibrary{upstream: "NotFound", wherry: "ok"})
}

// staleDryRun checks whether a dry run notices a wrong resourceVersion.
func staleDryRun(t *testing.T, o *outcome) {
	c, rs := fakeWithReplicaSet(t)
	rs.ResourceVersion = "7"

	err := c.Update(t.Context(), rs, client.DryRunAll)
	o.expect(t, "update", err, perLibrary{upstream: "ok", wherry: "Conflict"})
}

// patchDeletionTimestamp checks a patch of that field before and after the deletion has begun.
func patchDeletionTimestamp(t *testing.T, o *outcome) {
	c, rs := fakeWithReplicaSet(t)
	patch := mergePatch(`{"metadata":{"deletionTimestamp":"2020-01-01T00:00:00Z"}}`)

	o.expect(t, "set", c.Patch(t.Context(), rs, patch), perLibrary{upstream: "error", wherry: "Invalid"})
	o.expect(t, "delete", c.Delete(t.Context(), rs), "ok")
	o.expect(t, "change", c.Patch(t.Context(), rs, patch), perLibrary{upstream: "error", wherry: "ok"})
}

// emptyManagedFields checks whether an update with an empty list clears the stored entries.
func emptyManagedFields(t *testing.T, o *outcome) {
	c, _ := fakeWithReplicaSet(t)
	cm := newConfigMap("ns", "a", nil)
	o.expect(t, "create", c.Create(t.Context(), cm), "ok")

	cm.ManagedFields = []metav1.ManagedFieldsEntry{}
	o.expect(t, "update", c.Update(t.Context(), cm), "ok")

	o.expect(t, "get", c.Get(t.Context(), client.ObjectKeyFromObject(cm), cm), "ok")
	o.expect(t, "entries", len(cm.ManagedFields), perLibrary{upstream: 0, wherry: 1})
}

// listByNameWithoutIndex checks a field selector that a server supports for every kind.
func listByNameWithoutIndex(t *testing.T, o *outcome) {
	c, _ := fakeWithReplicaSet(t)

	err := c.List(t.Context(), &appsv1.ReplicaSetList{}, client.MatchingFields{"metadata.name": "a"})
	o.expect(t, "list", err, perLibrary{upstream: "error", wherry: "ok"})
}
