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
	crd := widgetCRD("relics", v1.Kind)
	crd.Spec.Versions = append(crd.Spec.Versions, crd.Spec.Versions[0])
	crd.Spec.Versions[1].Name, crd.Spec.Versions[1].Storage = v2.Version, false
	_, err := envtest.InstallCRDs(config, envtest.CRDInstallOptions{CRDs: []*apiextensionsv1.CustomResourceDefinition{crd}})
	must(t, err)

	scheme := runtime.NewScheme()
	must(t, apiextensionsv1.AddToScheme(scheme))
	c := newClient(t, client.Options{Scheme: scheme})
	old := maker{kind: v1, form: apiutil.Unstructured}.object("default", "a")
	old.SetFinalizers([]string{finalizer})
	must(t, c.Create(t.Context(), old))
	current := maker{kind: v2, form: apiutil.Unstructured}.object("default", "a")
	must(t, c.Get(t.Context(), client.ObjectKeyFromObject(old), current))

	// awaitRemoval uses new clients, so that c learns of the change only through its own request.
	awaitRemoval := func(kind schema.GroupVersionKind) {
		harness.Eventually(t, "the removal of "+kind.Version, func() error {
			_, err := newClient(t, client.Options{}).RESTMapper().RESTMapping(kind.GroupKind(), kind.Version)
			if meta.IsNoMatchError(err) {
				return nil
			}
			return cmp.Or(err, errors.New("it is still served"))
		})
	}
	stopServing := `[{"op":"replace","path":"/spec/versions/0/served","value":false}]`
	must(t, c.Patch(t.Context(), crd, client.RawPatch(types.JSONPatchType, []byte(stopServing))))
	awaitRemoval(v1)

	// The client's error differs once it has looked the kind up again.
	for _, call := range []string{"first call", "second call"} {
		err := client.RemoveFinalizer(t.Context(), c, nil, old, finalizer)
		expect.Contains(t, call, fmt.Sprint(err), "the server does not serve Relic in example.com/v1")
		expect.Equal(t, call+" is NotFound", apierrors.IsNotFound(err), false)
	}
	err = client.AddFinalizer(t.Context(), c, nil, old, "example.com/other")
	expect.Contains(t, "AddFinalizer", fmt.Sprint(client.IgnoreNotFound(err)), "does not serve Relic")

	stale := current.DeepCopyObject().(client.Object)
	must(t, client.RemoveFinalizer(t.Context(), c, nil, current, finalizer))
	must(t, c.Delete(t.Context(), current))
	expect.ErrorIs(t, "without the object", client.RemoveFinalizer(t.Context(), c, nil, stale, finalizer), nil)

	must(t, c.Delete(t.Context(), crd))
	awaitRemoval(v2)
	expect.ErrorIs(t, "without the kind, v2", client.RemoveFinalizer(t.Context(), c, nil, stale, finalizer), nil)
	expect.ErrorIs(t, "without the kind, v1", client.RemoveFinalizer(t.Context(), c, nil, old, finalizer), nil)
}
