// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package fake

import (
	"encoding/json"

	autoscalingv1 "k8s.io/api/autoscaling/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	utiljson "k8s.io/apimachinery/pkg/util/json"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/apiutil"
)

// scaleKinds contains the built-in kinds with a scale subresource. For custom resources, scale is not supported.
var scaleKinds = map[schema.GroupKind]bool{
	{Kind: "ReplicationController"}:           true,
	{Group: "apps", Kind: "Deployment"}:       true,
	{Group: "apps", Kind: "ReplicaSet"}:       true,
	{Group: "apps", Kind: "StatefulSet"}:      true,
	{Group: "extensions", Kind: "Deployment"}: true,
	{Group: "extensions", Kind: "ReplicaSet"}: true,
}

func hasScale(k *kind) bool { return scaleKinds[k.gvk.GroupKind()] }

// defaultReplicas is the server's default for spec.replicas.
const defaultReplicas = 1

// scalable contains the fields of an object that its scale consists of.
type scalable struct {
	Spec struct {
		Replicas *int32          `json:"replicas"`
		Selector json.RawMessage `json:"selector"`
	} `json:"spec"`
	Status struct {
		Replicas int32 `json:"replicas"`
	} `json:"status"`
}

// scaleOf returns the scale of a stored object.
func scaleOf(stored client.Object) (*autoscalingv1.Scale, error) {
	data, err := json.Marshal(stored)
	if err != nil {
		return nil, err
	}
	var from scalable
	if err := json.Unmarshal(data, &from); err != nil {
		return nil, err
	}
	scale := &autoscalingv1.Scale{ObjectMeta: metav1.ObjectMeta{
		Name: stored.GetName(), Namespace: stored.GetNamespace(), UID: stored.GetUID(),
		ResourceVersion: stored.GetResourceVersion(), CreationTimestamp: stored.GetCreationTimestamp(),
	}}
	scale.SetGroupVersionKind(autoscalingv1.SchemeGroupVersion.WithKind("Scale"))
	scale.Spec.Replicas = defaultReplicas
	if from.Spec.Replicas != nil {
		scale.Spec.Replicas = *from.Spec.Replicas
	}
	scale.Status.Replicas = from.Status.Replicas
	scale.Status.Selector, err = selectorText(from.Spec.Selector)
	return scale, err
}

// selectorText formats a selector as a string. Kinds have either a map of labels or a LabelSelector.
func selectorText(raw json.RawMessage) (string, error) {
	if len(raw) == 0 || string(raw) == "null" {
		return "", nil
	}
	var plain map[string]string
	if err := json.Unmarshal(raw, &plain); err == nil {
		return labels.SelectorFromSet(plain).String(), nil
	}
	var rich metav1.LabelSelector
	if err := json.Unmarshal(raw, &rich); err != nil {
		return "", err
	}
	selector, err := metav1.LabelSelectorAsSelector(&rich)
	if err != nil {
		return "", err
	}
	return selector.String(), nil
}

// toScale converts the body of a request to a Scale.
func toScale(body client.Object) (*autoscalingv1.Scale, error) {
	if s, ok := body.(*autoscalingv1.Scale); ok {
		return s, nil
	}
	if u, ok := body.(*unstructured.Unstructured); ok && u.GetKind() == "Scale" {
		scale := &autoscalingv1.Scale{}
		return scale, runtime.DefaultUnstructuredConverter.FromUnstructured(u.Object, scale)
	}
	return nil, badRequestf("update scale: the body is %T: pass an autoscaling/v1 Scale with client.WithSubResourceBody", body)
}

// fillSubresource replaces the content of into with an object that is not stored.
func fillSubresource(from, into client.Object) error {
	if u, ok := into.(runtime.Unstructured); ok {
		content, err := runtime.DefaultUnstructuredConverter.ToUnstructured(from)
		if err != nil {
			return err
		}
		u.SetUnstructuredContent(content)
		return nil
	}
	data, err := json.Marshal(from)
	if err != nil {
		return err
	}
	apiutil.Zero(into)
	if err := utiljson.Unmarshal(data, into); err != nil {
		return err
	}
	into.GetObjectKind().SetGroupVersionKind(schema.GroupVersionKind{})
	return nil
}

// scale sets the replicas of an object.
func (e *engine) scale(w *write, want *autoscalingv1.Scale) (*autoscalingv1.Scale, error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	old, err := e.storage.get(w.k, w.key)
	if err != nil {
		return nil, err
	}
	if old == nil {
		return nil, w.k.notFound(w.key.Name)
	}
	return e.scaleLocked(w, old, want)
}

func (e *engine) scaleLocked(w *write, old *record, want *autoscalingv1.Scale) (*autoscalingv1.Scale, error) {
	content, err := toMap(w.k, old.obj)
	if err != nil {
		return nil, err
	}
	if err := unstructured.SetNestedField(content, int64(want.Spec.Replicas), specField, "replicas"); err != nil {
		return nil, err
	}
	next, err := e.toStored(w.k, &unstructured.Unstructured{Object: content})
	if err != nil {
		return nil, err
	}
	next.SetManagedFields(nil)
	next.SetResourceVersion(want.ResourceVersion)
	next.SetUID(want.UID)
	stored, err := e.replace(w, old, next)
	if err != nil {
		return nil, err
	}
	return scaleOf(stored)
}

// patchScale patches the scale of an object.
func (e *engine) patchScale(w *write, p patchRequest) (*autoscalingv1.Scale, error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	old, err := e.storage.get(w.k, w.key)
	if err != nil {
		return nil, err
	}
	if old == nil {
		return nil, w.k.notFound(w.key.Name)
	}
	current, err := scaleOf(old.obj)
	if err != nil {
		return nil, err
	}
	before, err := json.Marshal(current)
	if err != nil {
		return nil, err
	}
	after, err := e.patchJSON(scaleKind, before, p)
	if err != nil {
		return nil, err
	}
	want := &autoscalingv1.Scale{}
	if err := utiljson.Unmarshal(after, want); err != nil {
		return nil, badRequestf("%v", err)
	}
	return e.scaleLocked(w, old, want)
}

var scaleKind = &kind{gvk: autoscalingv1.SchemeGroupVersion.WithKind("Scale"), model: &autoscalingv1.Scale{}}

// applyScale applies a scale. It converts the scale to an apply of spec.replicas.
func (e *engine) applyScale(w *write, parent, body runtime.ApplyConfiguration, o *metav1.PatchOptions) error {
	data, err := json.Marshal(body)
	if err != nil {
		return err
	}
	var want scalable
	if err := json.Unmarshal(data, &want); err != nil {
		return err
	}
	fields := map[string]any{}
	if want.Spec.Replicas != nil {
		fields["replicas"] = *want.Spec.Replicas
	}
	applied, err := json.Marshal(map[string]any{
		"apiVersion": w.k.gvk.GroupVersion().String(), "kind": w.k.gvk.Kind,
		"metadata": map[string]any{"name": w.key.Name, "namespace": w.key.Namespace}, specField: fields,
	})
	if err != nil {
		return err
	}
	stored, err := e.apply(w, patchRequest{kind: types.ApplyPatchType, data: applied, force: o.Force != nil && *o.Force})
	if err != nil {
		return err
	}
	scale, err := scaleOf(stored)
	if err != nil {
		return err
	}
	if err := fillConfig(w.k, stored, parent); err != nil {
		return err
	}
	content, err := json.Marshal(scale)
	if err != nil {
		return err
	}
	if u, ok := body.(runtime.Unstructured); ok {
		m := map[string]any{}
		if err := utiljson.Unmarshal(content, &m); err != nil {
			return err
		}
		u.SetUnstructuredContent(m)
		return nil
	}
	apiutil.Zero(body)
	return utiljson.Unmarshal(content, body)
}
