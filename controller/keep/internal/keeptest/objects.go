// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep_test

import (
	"reflect"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/json"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/keep"
)

// This file builds the objects that the tests share. Each call returns a new object, which is in
// the namespace "default" unless stated otherwise.

// The labels that keep puts on each child.
const (
	ownerLabel = "wherry.dev/owner"
	setLabel   = "wherry.dev/children"
)

// noRule is the zero Rule, which changes nothing.
const noRule keep.Rule = ""

// configMapSet manages children of the kind ConfigMap.
var configMapSet = newSet("pages", &corev1.ConfigMapList{})

func newSet(fieldOwner string, kinds ...client.ObjectList) keep.Children {
	return keep.Children{FieldOwner: fieldOwner, Kinds: kinds}
}

// retained gives a child the rule Retain.
func retained(child client.Object) client.Object { return keep.With(child, keep.Retain) }

func disposable(child client.Object) client.Object { return keep.With(child, keep.Disposable) }

// allDisposable lets the children with data be deleted, except for those that have Retain.
func allDisposable(children []client.Object) (result []client.Object) {
	for _, child := range children {
		if isRetained := reflect.DeepEqual(child, keep.With(child, keep.Retain)); !isRetained {
			child = disposable(child)
		}
		result = append(result, child)
	}
	return result
}

func clone[T client.Object](obj T) T { return obj.DeepCopyObject().(T) }

func siteNamed(name string) *Site { return &Site{ObjectMeta: named(name)} }

func secretNamed(name string) *corev1.Secret { return &corev1.Secret{ObjectMeta: named(name)} }

func serviceNamed(name string) *corev1.Service { return &corev1.Service{ObjectMeta: named(name)} }

func configMap(name string) *corev1.ConfigMap { return &corev1.ConfigMap{ObjectMeta: named(name)} }

func configMapWithText(name, text string) *corev1.ConfigMap {
	return &corev1.ConfigMap{ObjectMeta: named(name), Data: map[string]string{"text": text}}
}

func namespaceNamed(name string) *corev1.Namespace {
	return &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: name}}
}

func clusterScopedOwner() *corev1.Node {
	return &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: "owner"}}
}

// teamNamespace returns the Namespace "team". It does not contain the Site.
func teamNamespace() *corev1.Namespace { return namespaceNamed("team") }

// teamPVC returns the PVC "data" in teamNamespace.
func teamPVC() *corev1.PersistentVolumeClaim { return newPVC("team", "data", "1Gi") }

func newPVC(namespace, name, size string) *corev1.PersistentVolumeClaim {
	pvc := &corev1.PersistentVolumeClaim{ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: name}}
	pvc.Spec.AccessModes = []corev1.PersistentVolumeAccessMode{corev1.ReadWriteOnce}
	pvc.Spec.Resources.Requests = corev1.ResourceList{corev1.ResourceStorage: resource.MustParse(size)}
	return pvc
}

func podTemplate(image string) corev1.PodTemplateSpec {
	return corev1.PodTemplateSpec{
		ObjectMeta: metav1.ObjectMeta{Labels: map[string]string{"app": "db"}},
		Spec:       corev1.PodSpec{Containers: []corev1.Container{{Name: "main", Image: image}}},
	}
}

// dbStatefulSet returns the StatefulSet "db", with the claim templates "data" and "log".
func dbStatefulSet(volumeSize string) *appsv1.StatefulSet {
	return &appsv1.StatefulSet{ObjectMeta: named("db"), Spec: appsv1.StatefulSetSpec{
		Replicas: new(int32(2)),
		Selector: &metav1.LabelSelector{MatchLabels: map[string]string{"app": "db"}},
		Template: podTemplate("db"),
		VolumeClaimTemplates: []corev1.PersistentVolumeClaim{
			*newPVC("", "data", volumeSize), *newPVC("", "log", volumeSize),
		},
	}}
}

// fromJSONFields parses the fields of a JSON object, which are given without the outer braces.
func fromJSONFields(t *testing.T, content string) *unstructured.Unstructured {
	t.Helper()
	obj := &unstructured.Unstructured{}
	must(t, json.Unmarshal([]byte("{"+content+"}"), &obj.Object))
	return obj
}
