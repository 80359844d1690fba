// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package fake

import (
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime/schema"
	operator "k8s.io/apimachinery/pkg/selection"

	"github.com/wherry-dev/wherry/client"
)

// selection selects the objects of a list, a watch or a DeleteAllOf.
type selection struct {
	namespace string
	labels    labels.Selector
	fields    []fieldRequirement
	nothing   bool
}

// fieldTest is one requirement of a field selector.
type fieldRequirement struct {
	values func(client.Object) []string
	want   string
	not    bool
}

func (s *selection) matches(obj client.Object) bool {
	if s.nothing || (s.namespace != "" && obj.GetNamespace() != s.namespace) {
		return false
	}
	if s.labels != nil && !s.labels.Matches(labels.Set(obj.GetLabels())) {
		return false
	}
	for _, f := range s.fields {
		if slices.Contains(f.values(obj), f.want) == f.not {
			return false
		}
	}
	return true
}

// selection returns the selection for list options.
func (e *engine) selection(k *kind, indexes *indexes, o *client.ListOptions) (*selection, error) {
	s := &selection{namespace: k.namespace(o.Namespace), labels: o.LabelSelector}
	if o.LabelSelector == nil && o.Raw != nil && o.Raw.LabelSelector != "" {
		parsed, err := labels.Parse(o.Raw.LabelSelector)
		if err != nil {
			return nil, badRequestf("unable to parse requirement: %v", err)
		}
		s.labels = parsed
	}
	selector := o.FieldSelector
	if selector == nil && o.Raw != nil && o.Raw.FieldSelector != "" {
		parsed, err := fields.ParseSelector(o.Raw.FieldSelector)
		if err != nil {
			return nil, badRequestf("%v", err)
		}
		selector = parsed
	}
	if selector == nil {
		return s, nil
	}
	requirements := selector.Requirements()
	if len(requirements) == 0 && !selector.Empty() {
		s.nothing = true
	}
	for _, r := range requirements {
		test := fieldRequirement{want: r.Value, not: r.Operator == operator.NotEquals, values: indexes.get(k.gvk, r.Field)}
		if test.values == nil {
			test.values = builtinField(k, r.Field)
		}
		if test.values == nil {
			return nil, fmt.Errorf("List on GroupVersionKind %v specifies selector on field %s, but no index with name %s has been registered for GroupVersionKind %v",
				k.gvk, r.Field, r.Field, k.gvk)
		}
		s.fields = append(s.fields, test)
	}
	return s, nil
}

// selected returns the objects that match s, sorted by namespace and name. They must not be changed.
// It also returns the resourceVersion for a list of them.
func (e *engine) selected(k *kind, s *selection) ([]client.Object, string, error) {
	e.mu.RLock()
	version := e.listVersion()
	records, err := e.storage.all(k, s.namespace)
	objs := make([]client.Object, len(records))
	for i, r := range records {
		objs[i] = r.obj
	}
	e.mu.RUnlock()
	// Index functions belong to the test, so they are called without the lock.
	return slices.DeleteFunc(objs, func(obj client.Object) bool { return !s.matches(obj) }), version, err
}

// builtinField returns a function for a field that the server supports in field selectors, or nil.
func builtinField(k *kind, field string) func(client.Object) []string {
	switch field {
	case "metadata.name":
		return func(obj client.Object) []string { return []string{obj.GetName()} }
	case "metadata.namespace":
		return func(obj client.Object) []string { return []string{obj.GetNamespace()} }
	}
	read, ok := builtinFields[k.gvk.GroupKind()][field]
	if !ok {
		return nil
	}
	return func(obj client.Object) []string {
		if u, ok := obj.(*unstructured.Unstructured); ok {
			value, _, _ := unstructured.NestedString(u.Object, strings.Split(field, ".")...)
			return []string{value}
		}
		return []string{read(obj)}
	}
}

// builtinFields contains the fields that the server supports for some kinds only.
var builtinFields = map[schema.GroupKind]map[string]func(client.Object) string{
	{Kind: "Pod"}: {
		"spec.nodeName":           podField(func(p *corev1.Pod) string { return p.Spec.NodeName }),
		"spec.restartPolicy":      podField(func(p *corev1.Pod) string { return string(p.Spec.RestartPolicy) }),
		"spec.schedulerName":      podField(func(p *corev1.Pod) string { return p.Spec.SchedulerName }),
		"spec.serviceAccountName": podField(func(p *corev1.Pod) string { return p.Spec.ServiceAccountName }),
		"status.phase":            podField(func(p *corev1.Pod) string { return string(p.Status.Phase) }),
		"status.podIP":            podField(func(p *corev1.Pod) string { return p.Status.PodIP }),
	},
	{Kind: "Secret"}: {
		"type": func(obj client.Object) string {
			if s, ok := obj.(*corev1.Secret); ok {
				return string(s.Type)
			}
			return ""
		},
	},
	{Kind: "Namespace"}: {
		"status.phase": func(obj client.Object) string {
			if n, ok := obj.(*corev1.Namespace); ok {
				return string(n.Status.Phase)
			}
			return ""
		},
	},
}

func podField(read func(*corev1.Pod) string) func(client.Object) string {
	return func(obj client.Object) string {
		if p, ok := obj.(*corev1.Pod); ok {
			return read(p)
		}
		return ""
	}
}
