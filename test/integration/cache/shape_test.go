// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache_test

import (
	"slices"
	"testing"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/apiutil"
)

// shape is a kind in one form.
type shape struct {
	kind schema.GroupVersionKind
	form apiutil.Form
}

var configMapKind = corev1.SchemeGroupVersion.WithKind("ConfigMap")

// shapes returns all forms of the kinds.
func shapes(kinds ...schema.GroupVersionKind) (all []shape) {
	for _, kind := range kinds {
		for _, form := range []apiutil.Form{apiutil.Typed, apiutil.Unstructured, apiutil.Metadata} {
			all = append(all, shape{kind, form})
		}
	}
	return all
}

func (s shape) String() string { return s.form.String() + " " + s.kind.Kind }

// object returns an object with a name and labels, given as alternating keys and values.
func (s shape) object(ns, name string, labels ...string) client.Object {
	var obj client.Object
	switch s.form {
	case apiutil.Unstructured:
		obj = &unstructured.Unstructured{}
	case apiutil.Metadata:
		obj = &metav1.PartialObjectMetadata{}
	default:
		obj = s.typed()
	}
	if s.form != apiutil.Typed {
		obj.GetObjectKind().SetGroupVersionKind(s.kind)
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
func (s shape) typed() client.Object {
	obj, err := scheme.New(s.kind)
	if err != nil {
		panic(err) // all kinds of the tests are in the scheme
	}
	return obj.(client.Object)
}

// whole returns a typed object that can be created.
func (s shape) whole(ns, name string, labels ...string) client.Object {
	return shape{s.kind, apiutil.Typed}.object(ns, name, labels...)
}

func (s shape) list() client.ObjectList {
	var list client.ObjectList
	switch s.form {
	case apiutil.Unstructured:
		list = &unstructured.UnstructuredList{}
	case apiutil.Metadata:
		list = &metav1.PartialObjectMetadataList{}
	default:
		obj, err := scheme.New(apiutil.ListKind(s.kind))
		if err != nil {
			panic(err)
		}
		return obj.(client.ObjectList)
	}
	list.GetObjectKind().SetGroupVersionKind(apiutil.ListKind(s.kind))
	return list
}

// keys returns the objects of a list as "namespace/name", with "!" after those that are being deleted. It omits objects that the
// server creates.
func keys(t *testing.T, list client.ObjectList) (out []string) {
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
			key += "!"
		}
		out = append(out, key)
	}
	return out
}

// listed lists the objects and returns their keys.
func (s shape) listed(t *testing.T, r client.Reader, opts ...client.ListOption) []string {
	t.Helper()
	list := s.list()
	if err := r.List(t.Context(), list, opts...); err != nil {
		t.Fatalf("list %s: %v", s, err)
	}
	return keys(t, list)
}

// exists reports whether a reader finds an object.
func (s shape) exists(t *testing.T, r client.Reader, ns, name string) bool {
	t.Helper()
	err := r.Get(t.Context(), client.ObjectKey{Namespace: ns, Name: name}, s.object("", ""))
	if err != nil && !apierrors.IsNotFound(err) {
		t.Fatalf("get %s %s/%s: %v", s, ns, name, err)
	}
	return err == nil
}

// want compares lists of keys in any order.
func want(t *testing.T, what string, got []string, wanted ...string) {
	t.Helper()
	got, wanted = slices.Clone(got), slices.Clone(wanted)
	slices.Sort(got)
	slices.Sort(wanted)
	if !slices.Equal(got, wanted) {
		t.Errorf("%s: got %v, want %v", what, got, wanted)
	}
}
