// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package fake

import (
	"cmp"
	"fmt"
	"testing"
	"testing/synctest"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/wherry-dev/wherry/client"
)

const (
	mouseKind   = "example.com/v1 Mouse"
	ownIdentity = `metadata: {uid: own, generation: 7, creationTimestamp: "1990-01-01T00:00:00Z"}`
)

// mice returns a mapper for a kind whose plural cannot be guessed.
func mice(scope meta.RESTScope) meta.RESTMapper {
	version, mapper := schema.GroupVersion{Group: "example.com", Version: "v1"}, meta.NewDefaultRESTMapper(nil)
	mapper.AddSpecific(version.WithKind("Mouse"), version.WithResource("mice"), version.WithResource("mouse"), scope)
	return mapper
}

func TestMapperDefinesResourceAndScope(t *testing.T) {
	for scope, want := range map[meta.RESTScope]string{meta.RESTScopeRoot: "null", meta.RESTScopeNamespace: `"a"`} {
		c := NewClientBuilder().WithRESTMapper(mice(scope)).WithObjects(manifest(mouseKind, "")).Build()
		equal(t, "namespace", storedAt(t, c, mouseKind, "metadata.namespace"), want)
		equal(t, "error", fmt.Sprint(c.Create(t.Context(), manifest(mouseKind, ""))), `mice.example.com "x" already exists`)
	}
}

func TestUIDGenerationAndCreationTimestamp(t *testing.T) {
	for _, test := range []struct {
		with                       Behaviour
		kind, given, written, want string // without a given object, the written one is created
	}{
		{0, mouseKind, "spec: {}", "", "none 0 1"},
		{Identity, mouseKind, "spec: {}", "", "new 0 2000"},
		{Generations, mouseKind, "spec: {}", "", "none 1 1"},
		{Generations, "v1 Secret", "data: {}", "", "none 0 1"},
		{Identity | Generations, mouseKind, ownIdentity, "", "own 7 1990"},
		{0, mouseKind, "", ownIdentity, "own 7 1990"},
		{Identity | Generations, mouseKind, "", ownIdentity, "new 1 2000"},
		{0, "v1 Pod", "metadata: {uid: old}", ownIdentity + ", " + scheduled, "own 7 1990"},
		{0, "v1 Pod", ownIdentity, scheduled, "own 0 1990"},
		{Identity | Generations, "v1 Pod", "metadata: {uid: own}", ownIdentity, "own 1 2000"},
	} {
		synctest.Test(t, func(t *testing.T) {
			b, obj := NewClientBuilder().WithServerBehaviour(test.with), manifest(test.kind, test.written)
			if test.given != "" {
				b.WithObjects(manifest(test.kind, test.given))
			}
			c := b.Build()
			if test.given == "" {
				must(t, c.Create(t.Context(), obj))
			} else if test.written != "" {
				must(t, c.Update(t.Context(), obj))
			}
			must(t, c.Get(t.Context(), client.ObjectKeyFromObject(obj), obj))
			uid := cmp.Or(obj.GetUID(), "none")
			if len(uid) == 36 {
				uid = "new"
			}
			got := fmt.Sprintf("%s %d %d", uid, obj.GetGeneration(), obj.GetCreationTimestamp().UTC().Year())
			equal(t, fmt.Sprint(test), got, test.want)
		})
	}
}

func TestUpdateThatCreatesClearsWhatOnlyTheServerSets(t *testing.T) {
	obj := manifest("v1 Service", `metadata: {resourceVersion: "5", selfLink: /x, deletionGracePeriodSeconds: 5, `+deletedAt+"}")
	must(t, NewFakeClient().Update(t.Context(), obj))
	equal(t, "metadata", valueAt(obj, "metadata"), `{"name":"x","namespace":"a","resourceVersion":"1"}`)
}

func TestStatusResetSetsTheInitialPhase(t *testing.T) {
	c := NewClientBuilder().WithServerBehaviour(StatusReset).Build()
	for kind, want := range map[string]string{
		"v1 Pod": "Pending", "v1 Namespace": "Active", "v1 PersistentVolume": "Pending", "v1 PersistentVolumeClaim": "Pending",
		mouseKind: "Own", // it has no status subresource
	} {
		must(t, c.Create(t.Context(), manifest(kind, "status: {phase: Own}")))
		equal(t, kind, storedAt(t, c, kind, "status"), `{"phase":"`+want+`"}`)
	}
}

func TestValidNamesOfEachKind(t *testing.T) {
	c := NewClientBuilder().WithServerBehaviour(Validation).Build()
	for kind, want := range map[string]string{
		"v1 Service": "a", "v1 Namespace": "a", "v1 ServiceAccount": "a a.b", "v1 Secret": "a a.b",
		"rbac.authorization.k8s.io/v1 Role": "a a.b a:b",
	} {
		for _, name := range []string{"a", "a.b", "a:b", "a%b"} {
			err := c.Create(t.Context(), manifest(kind, `metadata: {name: "`+name+`"}`))
			if !apierrors.IsInvalid(err) {
				must(t, err)
			}
		}
		equal(t, kind, namesIn(listOf(t, c, kind)), want)
	}
}

func TestMetadataIsNotValidatedByDefault(t *testing.T) {
	c, obj := NewFakeClient(), manifest("v1 Secret", "metadata: {name: Bad_Name, labels: {bad label: x}}")
	must(t, c.Create(t.Context(), obj))
	must(t, c.Update(t.Context(), obj))
}

func TestVersionsContinueAfterThoseOfTheBuilder(t *testing.T) {
	for with, want := range map[Behaviour]string{0: "50 7 text, then 1000, list ", ListVersions: "50 7 51, then 52, list 52"} {
		high, low, other := cm("a", "high"), cm("a", "low"), cm("a", "other")
		high.ResourceVersion, low.ResourceVersion, other.ResourceVersion = "50", "7", "text"
		c := NewClientBuilder().WithServerBehaviour(with).WithObjects(high, low, other).Build()
		got := high.ResourceVersion + " " + low.ResourceVersion + " " + other.ResourceVersion
		must(t, c.Update(t.Context(), other))
		equal(t, "versions", got+", then "+other.ResourceVersion+", list "+listOf(t, c, "v1 ConfigMap").GetResourceVersion(), want)
	}
}

func TestCallsOfTheBuilderAddUp(t *testing.T) {
	list := func(name string) *corev1.ConfigMapList {
		return &corev1.ConfigMapList{Items: []corev1.ConfigMap{*cm("a", name)}}
	}
	mouse, w := manifest(mouseKind, ""), widget("a", "w")
	c := NewClientBuilder().WithObjects(cm("a", "1")).WithLists(list("2"), list("3")).WithRuntimeObjects(list("4")).WithObjects(mouse, w).
		WithStatusSubresource(mouse).WithStatusSubresource(w).WithServerBehaviour(Generations).WithServerBehaviour(NoOpWrites).Build()
	equal(t, "objects", namesIn(listOf(t, c, "v1 ConfigMap")), "1 2 3 4")
	for _, obj := range []*unstructured.Unstructured{mouse, w} {
		must(t, c.Status().Update(t.Context(), obj))
		equal(t, "generation", obj.GetGeneration(), 1)
		equal(t, "resourceVersion", obj.GetResourceVersion(), "999")
	}
}

func TestWriteMayOmitNamespaceAndVersion(t *testing.T) {
	c, obj := NewFakeClient(cm("a", "x")), cm("a", "x")
	must(t, c.Patch(t.Context(), obj, mergePatch(`{"metadata":{"namespace":null,"resourceVersion":null}}`), client.DryRunAll))
	equal(t, "metadata", text(obj.ObjectMeta), `{"name":"x","namespace":"a","resourceVersion":"999"}`)
}
