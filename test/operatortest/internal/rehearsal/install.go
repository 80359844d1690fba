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
	"github.com/wherry-dev/wherry/test/internal/statusdefault"
)

// installManager is the field manager with which install applies objects. Later runs use it to
// recognize those objects.
const installManager = "operatortest"

// install applies the manifests to the cluster. If the cluster has a data directory, it also deals
// with the objects that an earlier run has left there.
func (r *Rehearsal) install(ctx context.Context) error {
	if err := r.simulateCertManager(); err != nil {
		return err
	}
	r.manifests.addNamespaces()

	apply := r.apply
	if r.options.DataDir != "" {
		reinstaller := &reinstall{run: r}
		if err := reinstaller.prepare(ctx); err != nil {
			return err
		}
		apply = reinstaller.apply
	}

	byOrder := func(a, b *unstructured.Unstructured) int { return installOrder(a) - installOrder(b) }
	for _, object := range slices.SortedStableFunc(slices.Values(r.manifests.objects), byOrder) {
		if err := apply(ctx, object); err != nil {
			return err
		}
	}
	return nil
}

// apply applies one object. For a CRD, it waits until the kind is served.
func (r *Rehearsal) apply(ctx context.Context, object *unstructured.Unstructured) error {
	r.defaultNamespace(object)
	r.adaptPrerequisite(object)

	strict := client.WithFieldValidation(r.admin, metav1.FieldValidationStrict)
	err := strict.Apply(ctx, client.ApplyConfigurationFromUnstructured(object.DeepCopy()),
		client.FieldOwner(installManager), client.ForceOwnership)
	if r.releaseAddresses(object, err) {
		return r.apply(ctx, object) // try again without the rejected addresses
	}

	if meta.IsNoMatchError(err) {
		err = fmt.Errorf("%w: put its CRD into test/prerequisites", err)
	}
	err = statusdefault.Explain(err)

	if err == nil && object.GetKind() == crdKind {
		err = r.Wait(ctx, func(context.Context) error { return r.checkServed(object) })
	}

	if file := r.manifests.prerequisiteFiles[object]; err != nil && file != "" {
		return fmt.Errorf("%s: apply %s: %w", file, describe(object), err)
	}
	if err != nil {
		return fmt.Errorf("apply %s: %w", describe(object), err)
	}
	return nil
}

// installPostponed applies the objects that had to wait for the operator's conversion webhook.
func (r *Rehearsal) installPostponed(ctx context.Context) error {
	// Retry failed webhook calls, because the server may not have seen the operator's new CA yet.
	isWebhookFailure := func(err error) bool {
		return needsConversion(err) || strings.Contains(err.Error(), "failed calling webhook")
	}

	for _, object := range r.manifests.postponed {
		if err := r.applyWithRetry(ctx, object, isWebhookFailure); err != nil {
			return err
		}
	}
	r.manifests.postponed = nil
	return nil
}

// applyWithRetry calls apply until it succeeds, fails with an error that is not transient, or the
// wait times out.
func (r *Rehearsal) applyWithRetry(ctx context.Context, object *unstructured.Unstructured, isTransient func(error) bool) error {
	var applyErr error
	waitErr := r.Wait(ctx, func(ctx context.Context) error {
		applyErr = r.apply(ctx, object)
		if applyErr != nil && isTransient(applyErr) {
			return applyErr
		}
		return nil
	})
	return cmp.Or(waitErr, applyErr)
}

// addNamespaces adds a Namespace object for each namespace that the manifests use but do not
// define, such as those that the operator is configured to watch.
func (m *manifests) addNamespaces() {
	known := map[string]bool{"": true} // an object without a namespace needs none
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

// installOrder returns the rank of object in the install. Lower ranks are applied first.
func installOrder(object *unstructured.Unstructured) int {
	switch gvk := object.GroupVersionKind(); {
	case gvk.Kind == "Namespace":
		return 0
	case gvk.Group == rbacv1.GroupName, gvk == corev1.SchemeGroupVersion.WithKind("ServiceAccount"):
		// Roles come early, so that they are in effect by the time the operator starts. So do
		// ServiceAccounts, because a token Secret is deleted if its account does not exist.
		return 1
	case gvk.Kind == crdKind:
		return 2
	case gvk.Group == admissionv1.GroupName:
		// Webhooks come last, because the operator is not running yet to answer them.
		return 4
	}
	return 3
}

// checkServed returns nil once discovery lists the kind of crd in each of its served versions.
func (r *Rehearsal) checkServed(crd *unstructured.Unstructured) error {
	spec := as[apiextensionsv1.CustomResourceDefinition](crd).Spec
	for _, version := range spec.Versions {
		_, err := r.admin.RESTMapper().RESTMapping(schema.GroupKind{Group: spec.Group, Kind: spec.Names.Kind}, version.Name)
		if err != nil && version.Served {
			return err
		}
	}
	return nil
}
