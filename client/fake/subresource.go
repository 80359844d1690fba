// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package fake

import (
	"context"
	"fmt"

	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/apiutil"
)

const (
	scaleSubresource    = "scale"
	evictionSubresource = "eviction"
	tokenSubresource    = "token"
	bindingSubresource  = "binding"
)

// partSubresources maps subresources that write a part of an object to the name of that part. status is not
// included.
var partSubresources = map[schema.GroupKind]map[string]string{
	{Kind: "Pod"}:       {"ephemeralcontainers": specField, "resize": specField},
	{Kind: "Namespace"}: {"finalize": specField},
	{Group: "certificates.k8s.io", Kind: "CertificateSigningRequest"}: {"approval": statusField},
}

const specField = "spec"

// subresourceClient reads and writes one subresource.
type subresourceClient struct {
	c    *fakeClient
	name string
}

var _ client.SubResourceClient = &subresourceClient{}

func (s *subresourceClient) Get(ctx context.Context, obj, subResource client.Object, _ ...client.SubResourceGetOption) error {
	w, err := s.newWrite(ctx, "get", obj)
	if err != nil {
		return err
	}
	stored, err := s.c.e.get(w.k, w.key)
	if err != nil {
		return err
	}
	if s.name == scaleSubresource {
		scale, err := scaleOf(stored)
		if err != nil {
			return err
		}
		return fillSubresource(scale, subResource)
	}
	return s.c.e.fill(w.k, stored, subResource)
}

func (s *subresourceClient) Create(ctx context.Context, obj, subResource client.Object, opts ...client.SubResourceCreateOption) error {
	do, ok := createActions[s.name]
	if !ok {
		return fmt.Errorf("the fake client does not support Create for the subresource %q", s.name)
	}
	if apiutil.IsNil(subResource) {
		return fmt.Errorf("create %s: subresource body: %w", s.name, apiutil.ErrNilObject)
	}
	w, err := s.c.newWrite(ctx, "create "+s.name+" of", obj)
	if err != nil {
		return err
	}
	o := new(client.SubResourceCreateOptions).ApplyOptions(opts).AsCreateOptions()
	if err := w.setOptions("CreateOptions", o.DryRun, o.FieldManager); err != nil {
		return err
	}
	w.subresource = s.name
	if do.kind != w.k.gvk.Kind {
		return w.k.noSubresource(w.key.Name, s.name)
	}
	return do.create(s.c.e, w, subResource)
}

func (s *subresourceClient) Update(ctx context.Context, obj client.Object, opts ...client.SubResourceUpdateOption) error {
	w, err := s.newWrite(ctx, "update", obj)
	if err != nil {
		return err
	}
	o := new(client.SubResourceUpdateOptions).ApplyOptions(opts)
	body := bodyOr(o.SubResourceBody, obj)
	raw := o.AsUpdateOptions()
	if s.name != scaleSubresource {
		if s.isAggregated(w.k) {
			return s.c.Status().Update(ctx, obj, opts...)
		}
		return s.c.update(ctx, s.name, obj, body, raw)
	}
	if err := w.setOptions("UpdateOptions", raw.DryRun, raw.FieldManager); err != nil {
		return err
	}
	scale, err := toScale(body)
	if err != nil {
		return err
	}
	updated, err := s.c.e.scale(w, scale)
	if err != nil {
		return err
	}
	return fillSubresource(updated, body)
}

func (s *subresourceClient) Patch(ctx context.Context, obj client.Object, patch client.Patch, opts ...client.SubResourcePatchOption) error {
	w, err := s.newWrite(ctx, "patch", obj)
	if err != nil {
		return err
	}
	o := new(client.SubResourcePatchOptions).ApplyOptions(opts)
	body := bodyOr(o.SubResourceBody, obj)
	raw := o.AsPatchOptions()
	if s.name != scaleSubresource {
		if s.isAggregated(w.k) {
			return s.c.patch(ctx, "", obj, body, patch, raw)
		}
		return s.c.patch(ctx, s.name, obj, body, patch, raw)
	}
	if err := w.setOptions("PatchOptions", raw.DryRun, raw.FieldManager); err != nil {
		return err
	}
	p, err := s.c.newPatchRequest(w, patch, body, raw)
	if err != nil {
		return err
	}
	updated, err := s.c.e.patchScale(w, p)
	if err != nil {
		return err
	}
	if body == obj {
		stored, err := s.c.e.get(w.k, w.key)
		return s.c.finishWrite(w, stored, err, obj)
	}
	return fillSubresource(updated, body)
}

func (s *subresourceClient) Apply(ctx context.Context, config runtime.ApplyConfiguration, opts ...client.SubResourceApplyOption) error {
	o := new(client.SubResourceApplyOptions).ApplyOpts(opts)
	body := config
	if !apiutil.IsNil(o.SubResourceBody) {
		body = o.SubResourceBody
	}
	obj, err := objectOf(config)
	if err != nil {
		return err
	}
	w, err := s.newWrite(ctx, "apply", obj)
	if err != nil {
		return err
	}
	raw := o.AsPatchOptions()
	if s.name != scaleSubresource {
		return s.c.apply(ctx, s.name, config, body, raw)
	}
	if err := w.setOptions("PatchOptions", raw.DryRun, raw.FieldManager); err != nil {
		return err
	}
	return s.c.e.applyScale(w, config, body, raw)
}

// newWrite returns a write to a subresource, or an error if the kind does not have it.
func (s *subresourceClient) newWrite(ctx context.Context, action string, obj client.Object) (*write, error) {
	w, err := s.c.newWrite(ctx, action+" "+s.name+" of", obj)
	if err != nil {
		return nil, err
	}
	w.subresource = s.name
	_, part := partSubresources[w.k.gvk.GroupKind()][s.name]
	switch {
	case part,
		s.isAggregated(w.k) && (action == "update" || action == "patch"),
		s.name == statusField && w.k.has(hasStatus),
		s.name == scaleSubresource && hasScale(w.k):
		return w, nil
	}
	return nil, w.k.noSubresource(w.key.Name, s.name)
}

// isAggregated reports whether only an aggregated API server could have the subresource. What it writes is unknown, so as in
// controller-runtime an update writes the status, and a patch everything else.
func (s *subresourceClient) isAggregated(k *kind) bool {
	return !isBuiltin(k.gvk.Group) && s.name != statusField && s.name != scaleSubresource
}

func bodyOr(body, obj client.Object) client.Object {
	if apiutil.IsNil(body) {
		return obj
	}
	return body
}

// createAction handles Create of a subresource, which is an action and not a part of the object.
type createAction struct {
	kind   string
	create func(e *engine, w *write, body client.Object) error
}

var createActions = map[string]createAction{
	evictionSubresource: {"Pod", evict},
	tokenSubresource:    {"ServiceAccount", issueToken},
	bindingSubresource:  {"Pod", bind},
}
