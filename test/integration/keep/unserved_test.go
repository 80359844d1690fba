// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep_test

import (
	"context"
	"fmt"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/keep"
)

// twoVersionCRD defines a copy of the kind Site, in an API group that only one test uses.
const twoVersionCRD manifest = `{apiVersion: apiextensions.k8s.io/v1, kind: CustomResourceDefinition,
	metadata: {name: sites.$NAMESPACE.example.org},
	spec: {group: $NAMESPACE.example.org, scope: Namespaced, names: {kind: Site, plural: sites}, versions: [
		{name: v1, served: true, storage: false, subresources: {status: {}},
			schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}},
		{name: v2, served: true, storage: true, subresources: {status: {}},
			schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}}]}}`

// clientWithFrozenDiscovery returns a client that uses Sites in the given version, and never learns
// that this version is gone.
func (f *fixture) clientWithFrozenDiscovery(version schema.GroupVersion) client.Client {
	ownScheme := runtime.NewScheme()
	ownScheme.AddKnownTypes(version, &Site{}, &SiteList{})
	metav1.AddToGroupVersion(ownScheme, version)
	f.must(corev1.AddToScheme(ownScheme))

	mapper := meta.NewDefaultRESTMapper([]schema.GroupVersion{version, corev1.SchemeGroupVersion})
	mapper.Add(version.WithKind("Site"), meta.RESTScopeNamespace)
	mapper.Add(corev1.SchemeGroupVersion.WithKind("Secret"), meta.RESTScopeNamespace)

	c, err := client.New(adminConfig, client.Options{Scheme: ownScheme, Mapper: mapper})
	f.must(err)
	return c
}

// The server's 404 for a version that it does not serve says nothing about the object. If a write took
// it for "gone", nothing would reconcile the object again, or its deletion would hang.
func TestWritesInAnUnservedVersionAreRetried(t *testing.T) {
	f := newFixture(t)
	ctx, crd := t.Context(), f.object(twoVersionCRD)
	f.create(crd)
	c := f.clientWithFrozenDiscovery(schema.GroupVersion{Group: f.ns + ".example.org", Version: "v1"})
	applyPassword := func(site *Site) error {
		return childSet(&corev1.SecretList{}).Apply(ctx, c, site, keep.With(f.object(secretYAML), keep.Retain, keep.Once))
	}

	stored := &Site{ObjectMeta: f.named("old")}
	stored.Finalizers = []string{backupFinalizer}
	f.waitUntil("v1 is served", func() error { return c.Create(ctx, stored) })
	f.must(applyPassword(stored))

	f.editAsUser(crd, replaceField("spec.versions.0.served", "false"))
	f.waitUntilTrue("v1 is no longer served", func() bool {
		return apierrors.IsNotFound(c.Get(ctx, client.ObjectKeyFromObject(stored), &Site{}))
	})

	runStatus := func(site *Site, work func()) error {
		_, err := keep.Status(ctx, c, site, func(context.Context, *Site) (ctrl.Result, error) {
			work()
			return ctrl.Result{}, nil
		})
		return err
	}
	for name, write := range map[string]func(*Site) error{
		"client.AddFinalizer":    func(site *Site) error { return client.AddFinalizer(ctx, c, nil, site, "example.com/new") },
		"client.RemoveFinalizer": func(site *Site) error { return client.RemoveFinalizer(ctx, c, nil, site, backupFinalizer) },
		"keep.Finalizer adds": func(site *Site) error {
			_, err := keep.Finalizer(ctx, c, site, "example.com/new", cleanUpNothing)
			return err
		},
		"keep.Finalizer removes": func(site *Site) error {
			site.DeletionTimestamp = new(metav1.Now())
			_, err := keep.Finalizer(ctx, c, site, backupFinalizer, cleanUpNothing)
			return err
		},
		"the annotation with the owner's data": func(site *Site) error {
			site.Annotations = nil
			f.patch(f.object(secretYAML), `{"metadata":{"annotations":null}}`)
			return applyPassword(site)
		},
		"keep.Status":               func(site *Site) error { return runStatus(site, func() {}) },
		"keep.Status after a write": func(site *Site) error { return runStatus(site, func() { site.ResourceVersion += "0" }) },
		"keep.SaveStatus":           func(site *Site) error { return keep.SaveStatus(ctx, c, site) },
	} {
		err := client.IgnoreNotFound(write(stored.DeepCopy()))
		if got := fmt.Sprint(err); !strings.Contains(got, "the server does not serve") {
			t.Errorf("%s: got %s after IgnoreNotFound, want an error that says what the server does not serve", name, got)
		}
	}
}
