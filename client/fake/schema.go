// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package fake

import (
	"sync"

	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/managedfields"
	"k8s.io/kube-openapi/pkg/validation/spec"
	"sigs.k8s.io/yaml"
)

// customConverters has a TypeConverter for each GroupVersionKind. Two values can be merged only if
// they come from the same converter.
var customConverters sync.Map

// customConverterOf returns the type converter for a kind without a schema. It knows the structure
// of metadata, so that finalizers and owner references are merged as on the server, and derives the
// rest from the object.
func customConverterOf(gvk schema.GroupVersionKind) (managedfields.TypeConverter, error) {
	if known, ok := customConverters.Load(gvk); ok {
		return known.(managedfields.TypeConverter), nil
	}

	var model spec.Schema
	if err := yaml.Unmarshal([]byte(customSchema), &model); err != nil {
		return nil, err
	}
	model.AddExtension("x-kubernetes-group-version-kind",
		[]any{map[string]any{"group": gvk.Group, "version": gvk.Version, "kind": gvk.Kind}})

	converter, err := managedfields.NewTypeConverter(map[string]*spec.Schema{"custom": &model}, false)
	if err != nil {
		return nil, err
	}
	known, _ := customConverters.LoadOrStore(gvk, converter)
	return known.(managedfields.TypeConverter), nil
}

// customSchema defines metadata and that spec and status are structs. The derived parts are maps, whose keys
// can have different owners, and atomic lists.
const customSchema = `
type: object
additionalProperties: true
properties:
  apiVersion: {type: string}
  kind: {type: string}
  spec: {}
  status: {}
  metadata:
    type: object
    default: {}
    properties:
      annotations: {type: object, additionalProperties: {type: string}}
      creationTimestamp: {type: string, format: date-time}
      deletionGracePeriodSeconds: {type: integer}
      deletionTimestamp: {type: string, format: date-time}
      finalizers: {type: array, items: {type: string}, x-kubernetes-list-type: set}
      generateName: {type: string}
      generation: {type: integer}
      labels: {type: object, additionalProperties: {type: string}}
      managedFields: {type: array, items: {}}
      name: {type: string}
      namespace: {type: string}
      ownerReferences:
        type: array
        x-kubernetes-list-type: map
        x-kubernetes-list-map-keys: [uid]
        items:
          type: object
          x-kubernetes-map-type: atomic
          properties:
            apiVersion: {type: string, default: ""}
            blockOwnerDeletion: {type: boolean}
            controller: {type: boolean}
            kind: {type: string, default: ""}
            name: {type: string, default: ""}
            uid: {type: string, default: ""}
      resourceVersion: {type: string}
      selfLink: {type: string}
      uid: {type: string}
`
