// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package client_test

import (
	"testing"
	"time"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/test/envtest"
)

// TestKindsComeAndGo checks that a kind can be used as soon as it is installed, that its removal is
// noticed, and that it can be installed again.
func TestKindsComeAndGo(t *testing.T) {
	c := newClient(t, client.Options{})
	ns, ctx := createNamespace(t, c), t.Context()
	newGadget := func(name string) *unstructured.Unstructured {
		gadget := newWidget(ns, name)
		gadget.SetKind("Gadget")
		return gadget
	}

	if err := c.Create(ctx, newGadget("g")); !meta.IsNoMatchError(err) {
		t.Fatalf("before the installation: got %v, want a NoMatch error", err)
	}

	for _, round := range []string{"first", "second"} {
		crd := widgetCRD("gadgets", "Gadget")
		options := envtest.CRDInstallOptions{CRDs: []*apiextensionsv1.CustomResourceDefinition{crd}}
		_, err := envtest.InstallCRDs(config, options)
		must(t, err)
		if err := c.Create(ctx, newGadget(round)); err != nil {
			t.Fatalf("Create after the %s installation: %v", round, err)
		}

		must(t, envtest.UninstallCRDs(config, options))

		// Ask without a pause, so that requests arrive while the server is removing the kind, and
		// the next installation follows at once.
		for start := time.Now(); ; {
			err := c.Get(ctx, client.ObjectKey{Namespace: ns, Name: "none"}, newGadget("none"))
			if meta.IsNoMatchError(err) {
				break
			}
			if time.Since(start) > timeout {
				t.Fatalf("Get after the %s removal: got %v, want a NoMatch error", round, err)
			}
		}
	}
}
