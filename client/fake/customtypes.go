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

// The fake client maintains managedFields with the API server's own field manager. That code reads
// and fills Go types by reflection, and panics on an unexported field, which a program's own types
// may have. The helpers in this file therefore convert all types other than Kubernetes' own through
// JSON.

// unstructuredIfCustom converts obj to an unstructured object if it has a custom Go type, and
// otherwise returns it unchanged. defaultKind is used if obj does not state its kind.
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

// jsonConvertor is the field manager's ObjectConvertor. It behaves like the scheme, except that it
// goes through JSON to turn an unstructured object into a custom Go type.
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
		// Use the same wording as the scheme's own error.
		return nil, fmt.Errorf("unable to convert unstructured object to %v: %w", gvk, err)
	}
	return c.Scheme.ConvertToVersion(obj, target)
}
