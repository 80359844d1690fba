// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package behaviour

import (
	"context"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller/controllerutil"
)

// Each case runs on controller-runtime (upstream) and on Wherry. o.expect takes a label, the
// observed value and the expected one. Errors are compared by kind, and nil is "ok".
//
// tracker.expectCall checks the effect of a call on the server. It also records every field of the
// stored object and of the caller's, which must match outcomes.json.

// controllerutilCases cover CreateOrUpdate, CreateOrPatch and SetOwnerReference.
func controllerutilCases() []testCase {
	createOrUpdate := upsertFunc(controllerutil.CreateOrUpdate)
	createOrPatch := upsertFunc(controllerutil.CreateOrPatch)
	return inArea("client", []testCase{
		{name: "CreateOrUpdate in its plain cases", run: createOrUpdate.writesOnlyChanges},
		{name: "CreateOrPatch in its plain cases", run: createOrPatch.writesOnlyChanges},
		{name: "CreateOrUpdate and its errors", run: createOrUpdate.reportsErrors},
		{name: "CreateOrPatch and its errors", run: createOrPatch.reportsErrors},
		{name: "CreateOrPatch while another writes the status", run: concurrentStatusWrite},
		{name: "an owner of an unknown type in another namespace", run: doublyInvalidOwner},
	})
}

// upsertFunc is CreateOrUpdate or CreateOrPatch.
type upsertFunc func(context.Context, client.Client, client.Object, controllerutil.MutateFn) (controllerutil.OperationResult, error)

// writesOnlyChanges sets the labels of one ConfigMap five times in a row.
func (upsert upsertFunc) writesOnlyChanges(t *testing.T, o *outcome) {
	c, ns := client.WithFieldOwner(newClient(t), "me"), namespace(t)
	tracker := trackObject(t, o, ns, corev1.SchemeGroupVersion.WithKind("ConfigMap"))

	for _, step := range []struct {
		labels map[string]string
		want   callResult
	}{
		{labels: map[string]string{"l": "1"}, want: storedChanged}, // creates it
		{labels: map[string]string{"l": "1"}, want: storedUnchanged},
		{labels: map[string]string{"l": "2"}, want: storedChanged},
		{labels: nil, want: storedChanged},
		{labels: map[string]string{}, want: storedUnchanged}, // empty equals nil
	} {
		cm := newConfigMap(ns, "a", nil)
		operation, err := upsert(t.Context(), c, cm, func() error {
			cm.Labels = step.labels
			return nil
		})
		tracker.expectCall(string(operation), cm, err, step.want)
	}
}

// reportsErrors checks what happens if the object or its key changes during the mutate function.
func (upsert upsertFunc) reportsErrors(t *testing.T, o *outcome) {
	c, ns := newClient(t), namespace(t)
	cm := newConfigMap(ns, "a", nil)

	_, err := upsert(t.Context(), c, cm, func() error {
		configMap(t, ns, "a", nil) // another client creates it first
		return nil
	})
	o.expect(t, "created meanwhile", typeAndText(err), `*errors.StatusError configmaps "a" already exists`)

	_, err = upsert(t.Context(), c, cm, func() error {
		cm.Name = "b"
		return nil
	})
	o.expectErrorPrefix(t, "renamed", err, "MutateFn cannot mutate object name and/or object namespace")

	// The read clears the needless namespace. Restoring it does not count as a change of the key.
	clusterScoped := &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Namespace: ns, Name: ns}}
	_, err = upsert(t.Context(), c, clusterScoped, func() error {
		clusterScoped.Namespace = ns
		return nil
	})
	o.expect(t, "cluster-scoped, with a namespace", err, "ok")
}

// concurrentStatusWrite checks that CreateOrPatch stores its changes to the spec and the status,
// and keeps a field of the status that another client has written meanwhile.
func concurrentStatusWrite(t *testing.T, o *outcome) {
	rs := replicaSet(namespace(t), "a")
	c, tracker := createAndTrack(t, o, rs)

	operation, err := controllerutil.CreateOrPatch(t.Context(), c, rs, func() error {
		rs.Spec.MinReadySeconds = 5
		rs.Status.Replicas = 2
		_, err := tracker.direct.Patch(t.Context(), "a", types.MergePatchType,
			[]byte(`{"status":{"observedGeneration":1}}`), metav1.PatchOptions{FieldManager: "other"}, "status")
		return err
	})

	tracker.expectCall(string(operation), rs, err, storedChanged)
}

// doublyInvalidOwner checks that the namespace is validated before the type, for which the result
// would be "not registered".
func doublyInvalidOwner(t *testing.T, o *outcome) {
	owner := &foreign{ObjectMeta: metav1.ObjectMeta{Namespace: "other"}}

	err := controllerutil.SetOwnerReference(owner, pod("ns", "a"), runtime.NewScheme())
	o.expect(t, "error", err, "error")
}
