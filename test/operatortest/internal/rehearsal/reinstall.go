// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package rehearsal

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	admissionv1 "k8s.io/api/admissionregistration/v1"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/test/operatortest/internal/shell"
)

// admissionKinds are the only kinds that a reinstall deletes. They hold no data.
var admissionKinds = []string{
	"MutatingWebhookConfiguration", "ValidatingWebhookConfiguration", "MutatingAdmissionPolicyBinding", "ValidatingAdmissionPolicyBinding",
}

// reinstall applies the manifests to a cluster that may have those of an earlier run.
type reinstall struct {
	run     *Rehearsal
	removed []string // the deleted webhooks and bindings, as the server's errors name them
}

// prepare must be called before apply.
func (i *reinstall) prepare(ctx context.Context) error {
	if err := i.removeAdmission(ctx); err != nil {
		return fmt.Errorf("remove the webhooks of the last run: %w", err)
	}
	return i.reportOldCRDs(ctx)
}

// installed returns the objects of a kind that earlier runs have applied.
func (i *reinstall) installed(ctx context.Context, kind schema.GroupVersionKind) ([]unstructured.Unstructured, error) {
	var list unstructured.UnstructuredList
	list.SetGroupVersionKind(kind.GroupVersion().WithKind(kind.Kind + "List"))
	if err := i.run.admin.List(ctx, &list); err != nil && !meta.IsNoMatchError(err) {
		return nil, err
	}

	return slices.DeleteFunc(list.Items, func(object unstructured.Unstructured) bool {
		return !slices.ContainsFunc(object.GetManagedFields(), func(e metav1.ManagedFieldsEntry) bool { return e.Manager == installManager })
	}), nil
}

// removeAdmission turns off the webhooks and policies of earlier runs. Nobody answers the webhooks
// yet, and the project may have dropped some. The others are applied last, as in the first run.
func (i *reinstall) removeAdmission(ctx context.Context) error {
	for _, kind := range admissionKinds {
		objects, err := i.installed(ctx, admissionv1.SchemeGroupVersion.WithKind(kind))
		if err != nil {
			return err
		}

		for _, object := range objects {
			i.removed = append(i.removed, "binding '"+object.GetName()+"'")
			for _, hook := range as[admissionv1.ValidatingWebhookConfiguration](&object).Webhooks {
				i.removed = append(i.removed, "webhook "+strconv.Quote(hook.Name))
			}
			if err := i.run.admin.Delete(ctx, &object); client.IgnoreNotFound(err) != nil {
				return err
			}
		}
	}
	return nil
}

// reportOldCRDs names the CRDs that the manifests no longer have. They stay, with their objects.
func (i *reinstall) reportOldCRDs(ctx context.Context) error {
	crds, err := i.installed(ctx, apiextensionsv1.SchemeGroupVersion.WithKind(crdKind))
	if err != nil {
		return fmt.Errorf("list the CRDs of the last run: %w", err)
	}

	for _, old := range crds {
		if slices.ContainsFunc(i.run.manifests.objects, func(o *unstructured.Unstructured) bool { return describe(o) == describe(&old) }) {
			continue
		}

		// The server accepts a second CRD for a kind, but never serves it.
		crd := as[apiextensionsv1.CustomResourceDefinition](&old)
		served := crd.Status.AcceptedNames
		if plural := i.run.definition(schema.GroupKind{Group: crd.Spec.Group, Kind: served.Kind}).Names.Plural; plural != "" {
			return i.withAdvice(fmt.Errorf("the plural of %s has changed from %s to %s", served.Kind, served.Plural, plural))
		}

		// Without the flag, a new terminal would delete the CRD from the user's real cluster.
		kubeconfig := shell.Quote(filepath.Join(i.run.options.DataDir, "kubeconfig"))
		_, _ = fmt.Fprintf(i.run.options.Log, "The cluster still has a CRD that the manifests no longer have. "+
			"To delete it with all its objects: kubectl delete crd %s --kubeconfig=%s\n", old.GetName(), kubeconfig)
	}
	return nil
}

// apply applies one object, or postpones that until the operator runs.
func (i *reinstall) apply(ctx context.Context, object *unstructured.Unstructured) error {
	err := i.run.applyPatiently(ctx, object, i.namesRemoved)
	if apierrors.IsInvalid(err) && lacksConversion(object) && strings.Contains(err.Error(), "spec.conversion") {
		if err = i.replaceSpec(ctx, object); err == nil {
			err = i.run.apply(ctx, object)
		}
	}

	switch {
	case err == nil:
		return nil
	case needsConversion(err):
		i.run.manifests.postponed = append(i.run.manifests.postponed, object)
		return nil
	case i.validIfNew(ctx, object):
		return i.withAdvice(err)
	}
	return err
}

// namesRemoved reports whether an error shows that the server has not noticed a deletion yet.
func (i *reinstall) namesRemoved(err error) bool {
	return slices.ContainsFunc(i.removed, func(name string) bool { return strings.Contains(err.Error(), name) })
}

func needsConversion(err error) bool { return strings.Contains(err.Error(), "conversion webhook for") }

func lacksConversion(object *unstructured.Unstructured) bool {
	return object.GetKind() == crdKind && as[apiextensionsv1.CustomResourceDefinition](object).Spec.Conversion == nil
}

// replaceSpec removes a CRD's conversion webhook. An apply cannot, because the operator owns its
// caBundle. The server rejects this too if objects may be stored in a version that the spec lacks.
func (i *reinstall) replaceSpec(ctx context.Context, crd *unstructured.Unstructured) error {
	stored := crd.DeepCopy()
	if err := i.run.admin.Get(ctx, client.ObjectKeyFromObject(crd), stored); err != nil {
		return err
	}

	patch := client.MergeFrom(stored.DeepCopy())
	stored.Object["spec"] = crd.DeepCopy().Object["spec"]
	return i.run.admin.Patch(ctx, stored, patch)
}

// validIfNew reports whether only the stored object is in the way. The server validates a new
// object before it looks at the name.
func (i *reinstall) validIfNew(ctx context.Context, object *unstructured.Unstructured) bool {
	strict := client.WithFieldValidation(i.run.admin, metav1.FieldValidationStrict)
	return apierrors.IsAlreadyExists(strict.Create(ctx, object.DeepCopy(), client.DryRunAll))
}

// withAdvice adds how to get an empty cluster.
func (i *reinstall) withAdvice(err error) error {
	// A directory that the user has named may hold other files too.
	how := "name a new directory: make run DATA=DIR"
	if dir := i.run.options.DataDir; filepath.Base(dir) == ".wherry" {
		how = "rename or delete the directory " + dir
	}
	return fmt.Errorf("%w\nThe cluster has the manifests of an earlier run, and cannot take this change. "+
		"To keep its objects, undo the change.\nTo start with an empty cluster, %s", err, how)
}
