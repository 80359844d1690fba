// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package fake

import (
	"cmp"
	"errors"
	"fmt"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/json"
	"k8s.io/apimachinery/pkg/util/validation/field"
	"k8s.io/apimachinery/pkg/util/yaml"

	"github.com/wherry-dev/wherry/client"
)

// apply is a server-side apply. It creates the object if it does not exist.
func (e *engine) apply(w *write, p patchRequest) (client.Object, error) {
	if w.manager == "" {
		return nil, invalidOptions("PatchOptions", field.Required(field.NewPath("fieldManager"), "is required for apply patch"))
	}
	applied, err := decodeApplied(w, p.data)
	if err != nil {
		return nil, err
	}
	w.hasManagedFields = true
	e.mu.Lock()
	defer e.mu.Unlock()
	old, err := e.storage.get(w.k, w.key)
	if err != nil {
		return nil, err
	}
	if old == nil {
		return e.applyNew(w, applied, p.force)
	}
	if err := e.fieldManagers.applyPending(w.k, old); err != nil {
		return nil, err
	}
	merged, err := e.mergeApplied(w, old.obj.DeepCopyObject().(client.Object), applied, p.force)
	if err != nil {
		return nil, err
	}
	w.isPatch = true
	return e.replace(w, old, merged)
}

// decodeApplied decodes the YAML or JSON of an apply. The request supplies a missing name or namespace.
func decodeApplied(w *write, data []byte) (*unstructured.Unstructured, error) {
	applied := &unstructured.Unstructured{}
	data, err := yaml.ToJSON(data)
	if err == nil {
		err = json.Unmarshal(data, &applied.Object)
	}
	if err != nil {
		return nil, badRequestf("error decoding YAML: %v", err)
	}
	if applied.GetManagedFields() != nil {
		return nil, apierrors.NewBadRequest("metadata.managedFields must be nil")
	}
	if gvk := applied.GroupVersionKind(); gvk != w.k.gvk {
		return nil, badRequestf("invalid object type: %v: set apiVersion %q and kind %q in the object that you apply; "+
			"the fake client clears them in a typed object that it returns", gvk, w.k.gvk.GroupVersion(), w.k.gvk.Kind)
	}
	applied.SetName(cmp.Or(applied.GetName(), w.key.Name))
	applied.SetNamespace(w.k.namespace(cmp.Or(applied.GetNamespace(), w.key.Namespace)))
	return applied, checkURL(w, applied)
}

func (e *engine) applyNew(w *write, applied *unstructured.Unstructured, force bool) (client.Object, error) {
	if w.subresource != "" {
		return nil, w.k.notFound(w.key.Name)
	}
	if uid := applied.GetUID(); uid != "" {
		return nil, w.k.conflict(w.key.Name, fmt.Errorf("uid mismatch: the provided object specified uid %s, and no existing object was found", uid))
	}
	applied.SetResourceVersion("") // the object does not exist yet
	empty, err := e.newStored(w.k)
	if err != nil {
		return nil, err
	}
	merged, err := e.mergeApplied(w, empty, applied, force)
	if err != nil {
		return nil, err
	}
	if w.k.has(hasStatus) {
		// An apply to the main resource writes no status, even if it creates the object.
		if merged, err = e.withPart(w.k, merged, nil, statusField); err != nil {
			return nil, err
		}
	}
	return e.createLocked(w, merged)
}

// mergeApplied applies the configuration with the field manager and returns the result in stored form. It may
// change live.
func (e *engine) mergeApplied(w *write, live client.Object, applied *unstructured.Unstructured, force bool) (client.Object, error) {
	fm, err := e.fieldManagers.get(w.k, w.subresource, false)
	if err != nil {
		return nil, err
	}
	merged, err := fm.Apply(live, applied, w.manager, force)
	if err != nil {
		var status apierrors.APIStatus
		if errors.As(err, &status) {
			return nil, err // a conflict, or a bad request
		}
		return nil, apierrors.NewInternalError(err)
	}
	return e.toStored(w.k, merged)
}
