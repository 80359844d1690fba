// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache_test

import (
	"slices"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/apiutil"
)

// kindForm is a kind in one of the three forms in which a client can read it: typed, unstructured,
// or as metadata only. It lets a test do the same in each form.
type kindForm struct {
	kind schema.GroupVersionKind
	form apiutil.Form
}

var (
	configMapKind = corev1.SchemeGroupVersion.WithKind("ConfigMap")

	typedConfigMap        = kindForm{configMapKind, apiutil.Typed}
	unstructuredConfigMap = kindForm{configMapKind, apiutil.Unstructured}
	metadataConfigMap     = kindForm{configMapKind, apiutil.Metadata}
	typedWidget           = kindForm{widgetKind, apiutil.Typed}
	unstructuredWidget    = kindForm{widgetKind, apiutil.Unstructured}
	typedDeployment       = kindForm{appsv1.SchemeGroupVersion.WithKind("Deployment"), apiutil.Typed}
)

// allFormsOf returns all forms of the kinds.
func allFormsOf(kinds ...schema.GroupVersionKind) (all []kindForm) {
	for _, kind := range kinds {
		for _, form := range []apiutil.Form{apiutil.Typed, apiutil.Unstructured, apiutil.Metadata} {
			all = append(all, kindForm{kind, form})
		}
	}
	return all
}

func (k kindForm) String() string { return k.form.String() + " " + k.kind.Kind }

// empty returns an object without a name, to read into or to select the kind.
func (k kindForm) empty() client.Object { return k.object("", "") }

// object returns an object with a name and labels, given as alternating keys and values.
func (k kindForm) object(ns, name string, labels ...string) client.Object {
	var obj client.Object
	switch k.form {
	case apiutil.Unstructured:
		obj = &unstructured.Unstructured{}
	case apiutil.Metadata:
		obj = &metav1.PartialObjectMetadata{}
	default:
		obj = k.typed()
	}
	if k.form != apiutil.Typed {
		obj.GetObjectKind().SetGroupVersionKind(k.kind)
	}

	obj.SetNamespace(ns)
	obj.SetName(name)
	if len(labels) > 0 {
		all := map[string]string{}
		for pair := range slices.Chunk(labels, 2) {
			all[pair[0]] = pair[1]
		}
		obj.SetLabels(all)
	}
	return obj
}

// typed returns an empty typed object of the kind.
func (k kindForm) typed() client.Object {
	obj, err := scheme.New(k.kind)
	if err != nil {
		panic(err) // all kinds of the tests are in the scheme
	}
	return obj.(client.Object)
}

// typedObject is like object, but always uses the Go type, because metadata cannot be created.
func (k kindForm) typedObject(ns, name string, labels ...string) client.Object {
	return kindForm{k.kind, apiutil.Typed}.object(ns, name, labels...)
}

// list returns an empty list in this form.
func (k kindForm) list() client.ObjectList {
	var list client.ObjectList
	switch k.form {
	case apiutil.Unstructured:
		list = &unstructured.UnstructuredList{}
	case apiutil.Metadata:
		list = &metav1.PartialObjectMetadataList{}
	default:
		obj, err := scheme.New(apiutil.ListKind(k.kind))
		if err != nil {
			panic(err)
		}
		return obj.(client.ObjectList)
	}
	list.GetObjectKind().SetGroupVersionKind(apiutil.ListKind(k.kind))
	return list
}

// keysOf returns the objects of a list as "namespace/name", with " (deleting)" after those that are
// being deleted. It omits objects that the server creates.
func keysOf(t *testing.T, list client.ObjectList) (out []string) {
	t.Helper()
	items, err := meta.ExtractList(list)
	must(t, err)
	for _, item := range items {
		obj := item.(client.Object)
		if obj.GetName() == "kube-root-ca.crt" {
			continue
		}
		key := client.ObjectKeyFromObject(obj).String()
		if obj.GetDeletionTimestamp() != nil {
			key += " (deleting)"
		}
		out = append(out, key)
	}
	return out
}

// listKeys lists the objects and returns their keys.
func (k kindForm) listKeys(t *testing.T, r client.Reader, opts ...client.ListOption) []string {
	t.Helper()
	list := k.list()
	if err := r.List(t.Context(), list, opts...); err != nil {
		t.Fatalf("list %s: %v", k, err)
	}
	return keysOf(t, list)
}

// exists reports whether a reader finds an object.
func (k kindForm) exists(t *testing.T, r client.Reader, ns, name string) bool {
	t.Helper()
	err := r.Get(t.Context(), client.ObjectKey{Namespace: ns, Name: name}, k.empty())
	if err != nil && !apierrors.IsNotFound(err) {
		t.Fatalf("get %s %s/%s: %v", k, ns, name, err)
	}
	return err == nil
}

// expectElements checks that got has exactly the wanted strings, in any order. Without any, got
// must be empty.
func expectElements(t *testing.T, what string, got []string, wanted ...string) {
	t.Helper()
	got, wanted = slices.Clone(got), slices.Clone(wanted)
	slices.Sort(got)
	slices.Sort(wanted)
	if !slices.Equal(got, wanted) {
		t.Errorf("%s: got %v, want %v", what, got, wanted)
	}
}
