// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package failures

import (
	"fmt"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

// This file builds the ConfigMaps that the workloads read and write.

// fewObjects is enough for each call or change of a workload to have an object of its own.
const fewObjects = 8

// objectNameFor returns the name of the ConfigMap for the i-th call or change. The server starts
// with old-0, old-1 and so on.
func objectNameFor(verb string, i int) string {
	if verb == "create" {
		return fmt.Sprint("new-", i)
	}
	return fmt.Sprint("old-", i)
}

// A form is a way to hold a ConfigMap in Go. Each takes another path through a library.
type form string

const (
	typedForm        form = "typed"
	unstructuredForm form = "unstructured"
	metadataForm     form = "metadata"
)

// form returns a random form, which is most often the typed one.
func (g generator) form() form {
	return pick(g, typedForm, typedForm, typedForm, unstructuredForm, metadataForm)
}

// configMap returns an empty ConfigMap.
func (f form) configMap(name string) object {
	var obj object = &corev1.ConfigMap{}
	switch f {
	case unstructuredForm:
		obj = &unstructured.Unstructured{}
	case metadataForm:
		obj = &metav1.PartialObjectMetadata{}
	}
	obj.GetObjectKind().SetGroupVersionKind(kinds[configMaps])
	obj.SetNamespace(namespace)
	obj.SetName(name)
	return obj
}

// changedConfigMap returns a ConfigMap with the label by which workloads recognize a write.
func (f form) changedConfigMap(name string) object {
	obj := f.configMap(name)
	obj.SetLabels(map[string]string{"changed": "true"})
	return obj
}

func hasChangedLabel(obj object) bool { return obj.GetLabels()["changed"] != "" }

// configMapList returns an empty list.
func (f form) configMapList() objectList {
	var list objectList = &corev1.ConfigMapList{}
	switch f {
	case unstructuredForm:
		list = &unstructured.UnstructuredList{}
	case metadataForm:
		list = &metav1.PartialObjectMetadataList{}
	}
	list.GetObjectKind().SetGroupVersionKind(corev1.SchemeGroupVersion.WithKind("ConfigMapList"))
	return list
}
