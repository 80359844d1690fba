// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package client_test

import (
	"cmp"
	"errors"
	"fmt"
	"testing"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/apiutil"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/test/envtest"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

// A 404 for an API version that is no longer served says nothing about the object, whose finalizer
// would block its deletion for ever. Only if the whole kind is gone is there nothing left to do.
func TestRemoveFinalizerInAVersionThatIsNoLongerServed(t *testing.T) {
	t.Parallel()
	const finalizer = "example.com/cleanup"
	v1 := schema.GroupVersionKind{Group: "example.com", Version: "v1", Kind: "Relic"}
	v2 := v1.GroupKind().WithVersion("v2")
	crd := installInTwoVersions(t, "relics", v1)

	c := newCRDClient(t)
	old := maker{kind: v1, form: apiutil.Unstructured}.object("default", "a")
	old.SetFinalizers([]string{finalizer})
	must(t, c.Create(t.Context(), old))
	current := maker{kind: v2, form: apiutil.Unstructured}.object("default", "a")
	must(t, c.Get(t.Context(), client.ObjectKeyFromObject(old), current))

	must(t, c.Patch(t.Context(), crd, stopServingV1))
	awaitRemoval(t, v1)

	// The client's error differs once it has looked the kind up again.
	for _, call := range []string{"first call", "second call"} {
		err := client.RemoveFinalizer(t.Context(), c, nil, old, finalizer)
		expect.Contains(t, call, fmt.Sprint(err), "the server does not serve Relic in example.com/v1")
		expect.Equal(t, call+" is NotFound", apierrors.IsNotFound(err), false)
	}
	err := client.AddFinalizer(t.Context(), c, nil, old, "example.com/other")
	expect.Contains(t, "AddFinalizer", fmt.Sprint(client.IgnoreNotFound(err)), "does not serve Relic")

	stale := current.DeepCopyObject().(client.Object)
	must(t, client.RemoveFinalizer(t.Context(), c, nil, current, finalizer))
	must(t, c.Delete(t.Context(), current))
	expect.ErrorIs(t, "without the object", client.RemoveFinalizer(t.Context(), c, nil, stale, finalizer), nil)

	must(t, c.Delete(t.Context(), crd))
	awaitRemoval(t, v2)
	expect.ErrorIs(t, "without the kind, v2", client.RemoveFinalizer(t.Context(), c, nil, stale, finalizer), nil)
	expect.ErrorIs(t, "without the kind, v1", client.RemoveFinalizer(t.Context(), c, nil, old, finalizer), nil)
}

// A reconciler takes NotFound for proof that an object is deleted, but objects outlive the removal
// of an API version. They are gone only if their whole kind is.
func TestRequestsInAVersionThatIsNoLongerServed(t *testing.T) {
	t.Parallel()
	v1 := schema.GroupVersionKind{Group: "example.com", Version: "v1", Kind: "Fossil"}
	crd := installInTwoVersions(t, "fossils", v1)
	obj := func() client.Object { return maker{kind: v1, form: apiutil.Unstructured}.object("default", "a") }
	patch := client.RawPatch(types.MergePatchType, []byte("{}"))
	requests := map[string]func(client.Client) error{
		"Get":          func(c client.Client) error { return c.Get(t.Context(), client.ObjectKeyFromObject(obj()), obj()) },
		"Delete":       func(c client.Client) error { return c.Delete(t.Context(), obj()) },
		"Patch":        func(c client.Client) error { return c.Patch(t.Context(), obj(), patch) },
		"Status.Patch": func(c client.Client) error { return c.Status().Patch(t.Context(), obj(), patch) },
	}

	// Each request has its own client, which learns of a change only through that request.
	clients := map[string]client.Client{}
	for name := range requests {
		clients[name] = newClient(t, client.Options{})
	}
	check := func(when string, wantNotFound bool) {
		for name, request := range requests {
			for _, call := range []string{"first", "second"} {
				err := request(clients[name])
				if apierrors.IsNotFound(err) != wantNotFound || !wantNotFound && !meta.IsNoMatchError(err) {
					t.Errorf("%s, %s %s: got %v, want NotFound: %t, and otherwise NoMatch", when, call, name, err, wantNotFound)
				}
			}
		}
	}
	check("without the object", true)

	admin := newCRDClient(t)
	must(t, admin.Create(t.Context(), obj()))
	must(t, admin.Patch(t.Context(), crd, stopServingV1))
	awaitRemoval(t, v1)
	check("without the version", false)

	must(t, admin.Delete(t.Context(), crd))
	awaitRemoval(t, v1.GroupKind().WithVersion("v2"))
	check("without the kind", true)
}

// The client still remembers v2 from before the deletion, and must not take that for proof that the
// object may exist. A cleanup that deletes the object would otherwise never end.
func TestKindThatIsRemovedInAllVersionsIsNotFound(t *testing.T) {
	t.Parallel()
	v1 := schema.GroupVersionKind{Group: "example.com", Version: "v1", Kind: "Ruin"}
	crd := installInTwoVersions(t, "ruins", v1)
	c, obj := newCRDClient(t), maker{kind: v1, form: apiutil.Unstructured}.object("default", "a")
	must(t, c.Create(t.Context(), obj))

	must(t, c.Delete(t.Context(), crd))
	awaitRemoval(t, v1)
	awaitRemoval(t, v1.GroupKind().WithVersion("v2"))

	for _, call := range []string{"first call", "second call"} {
		expect.ErrorIs(t, call, client.IgnoreNotFound(c.Delete(t.Context(), obj)), nil)
	}
}

// installInTwoVersions installs a CRD that serves a kind in v1 and v2.
func installInTwoVersions(t *testing.T, plural string, v1 schema.GroupVersionKind) *apiextensionsv1.CustomResourceDefinition {
	crd := widgetCRD(plural, v1.Kind)
	crd.Spec.Versions = append(crd.Spec.Versions, crd.Spec.Versions[0])
	crd.Spec.Versions[1].Name, crd.Spec.Versions[1].Storage = "v2", false
	_, err := envtest.InstallCRDs(config, envtest.CRDInstallOptions{CRDs: []*apiextensionsv1.CustomResourceDefinition{crd}})
	must(t, err)
	return crd
}

var stopServingV1 = client.RawPatch(types.JSONPatchType, []byte(`[{"op":"replace","path":"/spec/versions/0/served","value":false}]`))

// newCRDClient returns a client that can write typed CRDs.
func newCRDClient(t *testing.T) client.Client {
	scheme := runtime.NewScheme()
	must(t, apiextensionsv1.AddToScheme(scheme))
	return newClient(t, client.Options{Scheme: scheme})
}

// awaitRemoval uses new clients, so that others learn of the change only through their own requests.
func awaitRemoval(t *testing.T, kind schema.GroupVersionKind) {
	harness.Eventually(t, "the removal of "+kind.Version, func() error {
		_, err := newClient(t, client.Options{}).RESTMapper().RESTMapping(kind.GroupKind(), kind.Version)
		if meta.IsNoMatchError(err) {
			return nil
		}
		return cmp.Or(err, errors.New("it is still served"))
	})
}
