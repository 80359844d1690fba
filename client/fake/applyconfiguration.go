// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package fake

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	utiljson "k8s.io/apimachinery/pkg/util/json"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/apiutil"
)

func (c *fakeClient) Apply(ctx context.Context, config runtime.ApplyConfiguration, opts ...client.ApplyOption) error {
	return c.apply(ctx, "", config, config, new(client.ApplyOptions).ApplyOptions(opts).AsPatchOptions())
}

// apply applies body to the object in config, or to one of its subresources.
func (c *fakeClient) apply(ctx context.Context, subresource string, config, body runtime.ApplyConfiguration, o *metav1.PatchOptions) error {
	obj, err := objectOf(config)
	if err != nil {
		return err
	}
	w, err := c.newWrite(ctx, "apply", obj)
	if err != nil {
		return err
	}
	w.subresource = subresource
	if err := w.setOptions("PatchOptions", o.DryRun, o.FieldManager); err != nil {
		return err
	}
	data, err := json.Marshal(body)
	if err != nil {
		return fmt.Errorf("encode apply configuration %T: %w", body, err)
	}
	stored, err := c.e.apply(w, patchRequest{kind: types.ApplyPatchType, data: data, force: o.Force != nil && *o.Force})
	if err != nil {
		return err
	}
	if subresource == "" {
		return fillConfig(w.k, stored, config)
	}
	return errors.Join(fillConfig(w.k, stored, config), fillConfig(w.k, stored, body))
}

// objectOf returns an object with the kind and key in an apply configuration.
func objectOf(config runtime.ApplyConfiguration) (*unstructured.Unstructured, error) {
	if apiutil.IsNil(config) {
		return nil, fmt.Errorf("apply configuration: %w", apiutil.ErrNilObject)
	}
	data, err := json.Marshal(config)
	if err != nil {
		return nil, fmt.Errorf("encode apply configuration %T: %w", config, err)
	}
	u := &unstructured.Unstructured{}
	if err := utiljson.Unmarshal(data, &u.Object); err != nil {
		return nil, fmt.Errorf("decode apply configuration %T: %w", config, err)
	}
	if u.GetName() == "" {
		return nil, fmt.Errorf("apply configuration of %s: %w", u.GroupVersionKind(), errNoName)
	}
	return u, nil
}

var errNoName = errors.New("name is required: set the name")

// fillConfig replaces the content of an apply configuration with a stored object.
func fillConfig(k *kind, stored client.Object, config runtime.ApplyConfiguration) error {
	content, err := toMap(k, stored)
	if err != nil {
		return err
	}
	if u, ok := config.(runtime.Unstructured); ok {
		u.SetUnstructuredContent(content)
		return nil
	}
	data, err := json.Marshal(content)
	if err != nil {
		return err
	}
	apiutil.Zero(config)
	return utiljson.Unmarshal(data, config)
}
