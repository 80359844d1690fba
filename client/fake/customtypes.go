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

// The field manager reads and fills Go types by reflection, which panics on an unexported field. To
// avoid that, all types other than Kubernetes' own are converted through JSON.

// unstructuredIfCustom returns obj in a form that a type converter can read. defaultKind is used if
// obj does not state its kind.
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

// jsonConvertor decodes an unstructured object into its Go type itself, instead of leaving that to
// the scheme.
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
