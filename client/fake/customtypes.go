// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package fake

import (
	"cmp"
	"fmt"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/wherry-dev/wherry/internal/convert"
)

// The field manager reads and fills Go types by reflection, which panics at an unexported field.
// So it uses JSON for all types but Kubernetes' own.

// unstructuredIfCustom returns the form of obj that a type converter can read. defaultKind is for a
// type without TypeMeta.
func unstructuredIfCustom(obj runtime.Object, defaultKind schema.GroupVersionKind) (runtime.Object, error) {
	if !convert.NeedsJSON(obj) {
		return obj, nil
	}

	content, err := convert.ToUnstructured(obj)
	if err != nil {
		return nil, err
	}
	u := &unstructured.Unstructured{Object: content}
	u.SetGroupVersionKind(cmp.Or(obj.GetObjectKind().GroupVersionKind(), defaultKind))
	return u, nil
}

// jsonConvertor decodes an unstructured object into its Go type before the scheme would.
type jsonConvertor struct{ *runtime.Scheme }

func (c jsonConvertor) ConvertToVersion(in runtime.Object, target runtime.GroupVersioner) (runtime.Object, error) {
	u, ok := in.(runtime.Unstructured)
	if !ok {
		return c.Scheme.ConvertToVersion(in, target)
	}

	gvk := in.GetObjectKind().GroupVersionKind()
	obj, err := c.New(gvk)
	if err != nil || !convert.NeedsJSON(obj) {
		return c.Scheme.ConvertToVersion(in, target)
	}

	if err := convert.FromUnstructured(u.UnstructuredContent(), obj); err != nil {
		// This is the text of the scheme's own error.
		return nil, fmt.Errorf("unable to convert unstructured object to %v: %w", gvk, err)
	}
	return c.Scheme.ConvertToVersion(obj, target)
}
