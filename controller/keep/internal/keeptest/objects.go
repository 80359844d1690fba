// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keeptest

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
	OwnerLabel = "wherry.dev/owner"
	SetLabel   = "wherry.dev/children"
)

// NoRule is the zero Rule, which changes nothing.
const NoRule keep.Rule = ""

// ConfigMapSet manages children of the kind ConfigMap.
var ConfigMapSet = NewSet("pages", &corev1.ConfigMapList{})

func NewSet(fieldOwner string, kinds ...client.ObjectList) keep.Children {
	return keep.Children{FieldOwner: fieldOwner, Kinds: kinds}
}

// Retained gives a child the rule Retain.
func Retained(child client.Object) client.Object { return keep.With(child, keep.Retain) }

func Disposable(child client.Object) client.Object { return keep.With(child, keep.Disposable) }

// AllDisposable lets the children with data be deleted, except for those that have Retain.
func AllDisposable(children []client.Object) (result []client.Object) {
	for _, child := range children {
		if isRetained := reflect.DeepEqual(child, keep.With(child, keep.Retain)); !isRetained {
			child = Disposable(child)
		}
		result = append(result, child)
	}
	return result
}

func Clone[T client.Object](obj T) T { return obj.DeepCopyObject().(T) }

func SiteNamed(name string) *Site { return &Site{ObjectMeta: Named(name)} }

func SecretNamed(name string) *corev1.Secret { return &corev1.Secret{ObjectMeta: Named(name)} }

func ServiceNamed(name string) *corev1.Service { return &corev1.Service{ObjectMeta: Named(name)} }

func ConfigMap(name string) *corev1.ConfigMap { return &corev1.ConfigMap{ObjectMeta: Named(name)} }

func ConfigMapWithText(name, text string) *corev1.ConfigMap {
	return &corev1.ConfigMap{ObjectMeta: Named(name), Data: map[string]string{"text": text}}
}

func NamespaceNamed(name string) *corev1.Namespace {
	return &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: name}}
}

func ClusterScopedOwner() *corev1.Node {
	return &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: "owner"}}
}

// TeamNamespace returns the Namespace "team". It does not contain the Site.
func TeamNamespace() *corev1.Namespace { return NamespaceNamed("team") }

// TeamPVC returns the PVC "data" in TeamNamespace.
func TeamPVC() *corev1.PersistentVolumeClaim { return NewPVC("team", "data", "1Gi") }

func NewPVC(namespace, name, size string) *corev1.PersistentVolumeClaim {
	pvc := &corev1.PersistentVolumeClaim{ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: name}}
	pvc.Spec.AccessModes = []corev1.PersistentVolumeAccessMode{corev1.ReadWriteOnce}
	pvc.Spec.Resources.Requests = corev1.ResourceList{corev1.ResourceStorage: resource.MustParse(size)}
	return pvc
}

func PodTemplate(image string) corev1.PodTemplateSpec {
	return corev1.PodTemplateSpec{
		ObjectMeta: metav1.ObjectMeta{Labels: map[string]string{"app": "db"}},
		Spec:       corev1.PodSpec{Containers: []corev1.Container{{Name: "main", Image: image}}},
	}
}

// DbStatefulSet returns the StatefulSet "db", with the claim templates "data" and "log".
func DbStatefulSet(volumeSize string) *appsv1.StatefulSet {
	return &appsv1.StatefulSet{ObjectMeta: Named("db"), Spec: appsv1.StatefulSetSpec{
		Replicas: new(int32(2)),
		Selector: &metav1.LabelSelector{MatchLabels: map[string]string{"app": "db"}},
		Template: PodTemplate("db"),
		VolumeClaimTemplates: []corev1.PersistentVolumeClaim{
			*NewPVC("", "data", volumeSize), *NewPVC("", "log", volumeSize),
		},
	}}
}

// FromJSONFields parses the fields of a JSON object, which are given without the outer braces.
func FromJSONFields(t *testing.T, content string) *unstructured.Unstructured {
	t.Helper()
	obj := &unstructured.Unstructured{}
	Must(t, json.Unmarshal([]byte("{"+content+"}"), &obj.Object))
	return obj
}
