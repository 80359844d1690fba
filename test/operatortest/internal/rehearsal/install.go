// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package rehearsal

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	admissionv1 "k8s.io/api/admissionregistration/v1"
	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/wherry-dev/wherry/client"
)

// installManager is the field manager of all that install applies. Later runs recognize those
// objects by it.
const installManager = "operatortest"

// install applies the manifests. Those of an earlier run are updated.
func (r *Rehearsal) install(ctx context.Context) error {
	if err := r.playCertManager(); err != nil {
		return err
	}
	r.manifests.addNamespaces()

	apply := r.apply
	if r.options.DataDir != "" {
		again := &reinstall{run: r}
		if err := again.prepare(ctx); err != nil {
			return err
		}
		apply = again.apply
	}

	byTurn := func(a, b *unstructured.Unstructured) int { return turn(a) - turn(b) }
	for _, object := range slices.SortedStableFunc(slices.Values(r.manifests.objects), byTurn) {
		if err := apply(ctx, object); err != nil {
			return err
		}
	}
	return nil
}

// apply applies one object. For a CRD, it waits until the kind is served.
func (r *Rehearsal) apply(ctx context.Context, object *unstructured.Unstructured) error {
	r.defaultNamespace(object)
	r.settle(object)
	strict := client.WithFieldValidation(r.admin, metav1.FieldValidationStrict)
	err := strict.Apply(ctx, client.ApplyConfigurationFromUnstructured(object.DeepCopy()),
		client.FieldOwner(installManager), client.ForceOwnership)
	if r.releaseAddresses(object, err) {
		return r.apply(ctx, object)
	}
	if meta.IsNoMatchError(err) {
		err = fmt.Errorf("%w: put its CRD into test/prerequisites", err)
	}
	err = explainRequiredStatus(err)
	if err == nil && object.GetKind() == crdKind {
		err = r.Wait(ctx, func(context.Context) error { return r.served(object) })
	}
	if file := r.manifests.files[object]; err != nil && file != "" {
		return fmt.Errorf("%s: apply %s: %w", file, describe(object), err)
	}
	if err != nil {
		return fmt.Errorf("apply %s: %w", describe(object), err)
	}
	return nil
}

// installPostponed applies the objects that had to wait for the operator's conversion webhook.
func (r *Rehearsal) installPostponed(ctx context.Context) error {
	// The server may not have seen the new CA yet.
	unreachable := func(err error) bool {
		return needsConversion(err) || strings.Contains(err.Error(), "failed calling webhook")
	}
	for _, object := range r.manifests.postponed {
		if err := r.applyPatiently(ctx, object, unreachable); err != nil {
			return err
		}
	}
	r.manifests.postponed = nil
	return nil
}

// applyPatiently repeats apply while its error is transient.
func (r *Rehearsal) applyPatiently(ctx context.Context, object *unstructured.Unstructured, transient func(error) bool) error {
	var last error
	err := r.Wait(ctx, func(ctx context.Context) error {
		if last = r.apply(ctx, object); last != nil && transient(last) {
			return last
		}
		return nil
	})
	return cmp.Or(err, last)
}

// addNamespaces adds the namespaces that the manifests use without defining them, such as those that the operator is installed for.
func (m *manifests) addNamespaces() {
	known := map[string]bool{"": true}
	for _, object := range m.objects {
		if object.GetKind() == "Namespace" {
			known[object.GetName()] = true
		}
	}
	for _, object := range m.objects {
		if name := object.GetNamespace(); !known[name] {
			known[name] = true
			namespace := &unstructured.Unstructured{}
			namespace.SetGroupVersionKind(corev1.SchemeGroupVersion.WithKind("Namespace"))
			namespace.SetName(name)
			m.objects = append(m.objects, namespace)
		}
	}
}

// turn orders objects. Roles are early, so that the server enforces them when the operator starts. Webhooks are last, because nobody
// answers them yet. Service accounts are early, because a token without its account is deleted.
func turn(object *unstructured.Unstructured) int {
	switch gvk := object.GroupVersionKind(); {
	case gvk.Kind == "Namespace":
		return 0
	case gvk.Group == rbacv1.GroupName, gvk == corev1.SchemeGroupVersion.WithKind("ServiceAccount"):
		return 1
	case gvk.Kind == crdKind:
		return 2
	case gvk.Group == admissionv1.GroupName:
		return 4
	}
	return 3
}

// served returns nil when discovery has the kind of a CRD.
func (r *Rehearsal) served(crd *unstructured.Unstructured) error {
	spec := as[apiextensionsv1.CustomResourceDefinition](crd).Spec
	for _, version := range spec.Versions {
		_, err := r.admin.RESTMapper().RESTMapping(schema.GroupKind{Group: spec.Group, Kind: spec.Names.Kind}, version.Name)
		if err != nil && version.Served {
			return err
		}
	}
	return nil
}
