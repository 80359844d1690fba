// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package client

import (
	"cmp"
	"context"
	"fmt"
	"net/http"

	"k8s.io/apimachinery/pkg/runtime"

	"github.com/wherry-dev/wherry/client/apiutil"
)

// subResourceClient reads and writes one subresource, of any kind and in any form.
type subResourceClient struct {
	client *client
	name   string
}

// newRequest returns a request for the subresource of parent. The response is decoded into body.
func (s *subResourceClient) newRequest(action string, verb Verb, parent, body Object) (*formClient, *request, *codec, error) {
	action = fmt.Sprintf("%s %s of", action, s.name)
	form, kind, err := s.client.resolve(parent)
	if err != nil {
		return nil, nil, nil, err
	}
	bodyKind, err := kind, error(nil)
	if apiutil.IsNil(body) {
		return nil, nil, nil, fmt.Errorf("%s %s %q: subresource body: %w", action, kind.Kind, ObjectKeyFromObject(parent), apiutil.ErrNilObject)
	}
	if body != parent {
		bodyKind, err = s.client.GroupVersionKindFor(body)
		if runtime.IsNotRegisteredError(err) { // allowed: the server knows the kind of the subresource
			bodyKind, err = body.GetObjectKind().GroupVersionKind(), nil
		}
		if err != nil {
			return nil, nil, nil, err // not wrapped, as in resolve
		}
	}
	req := form.newRequest(action, verb, kind, ObjectKeyFromObject(parent))
	req.subResource, req.uid = s.name, parent.GetUID()
	if s.name == "" {
		return nil, nil, nil, fmt.Errorf("%s: the subresource name is empty", req)
	}
	return form, req, form.decodeInto(req, body, bodyKind), nil
}

// Get reads the subresource of obj into subResource.
func (s *subResourceClient) Get(ctx context.Context, obj, subResource Object, opts ...SubResourceGetOption) error {
	form, req, _, err := s.newRequest("get", "", obj, subResource)
	if err != nil {
		return err
	}
	req.method = http.MethodGet
	req.query = encodeQuery(new(SubResourceGetOptions).ApplyOptions(opts).AsGetOptions())
	return form.sender.do(ctx, req)
}

// Create creates the subresource of obj.
func (s *subResourceClient) Create(ctx context.Context, obj, subResource Object, opts ...SubResourceCreateOption) error {
	form, req, codec, err := s.newRequest("create", VerbCreate, obj, subResource)
	if err != nil {
		return err
	}
	options := new(SubResourceCreateOptions).ApplyOptions(opts)
	req.disableReadYourWrites = options.DisableReadYourWritesConsistency
	raw := options.AsCreateOptions()
	req.query, req.dryRun = encodeQuery(raw), len(raw.DryRun) > 0
	return form.write(ctx, req, codec, withParentKey(subResource, obj))
}

// Update replaces the subresource of obj.
func (s *subResourceClient) Update(ctx context.Context, obj Object, opts ...SubResourceUpdateOption) error {
	options := new(SubResourceUpdateOptions).ApplyOptions(opts)
	body := bodyOr(options.SubResourceBody, obj)
	form, req, codec, err := s.newRequest("update", VerbUpdate, obj, body)
	if err != nil {
		return err
	}
	req.disableReadYourWrites = options.DisableReadYourWritesConsistency
	req.skipUnchanged = options.SkipUnchanged
	raw := options.AsUpdateOptions()
	req.query, req.dryRun = encodeQuery(raw), len(raw.DryRun) > 0
	return form.write(ctx, req, codec, withParentKey(body, obj))
}

// Patch patches the subresource of obj.
func (s *subResourceClient) Patch(ctx context.Context, obj Object, patch Patch, opts ...SubResourcePatchOption) error {
	options := new(SubResourcePatchOptions).ApplyOptions(opts)
	body := bodyOr(options.SubResourceBody, obj)
	form, req, _, err := s.newRequest("patch", VerbPatch, obj, body)
	if err != nil {
		return err
	}
	req.disableReadYourWrites = options.DisableReadYourWritesConsistency
	req.skipUnchanged = options.SkipUnchanged
	return form.patch(ctx, req, body, patch, options.AsPatchOptions())
}

// Apply sends an apply configuration to the subresource. The response updates both config and a separate body.
func (s *subResourceClient) Apply(ctx context.Context, config runtime.ApplyConfiguration, opts ...SubResourceApplyOption) error {
	options := new(SubResourceApplyOptions).ApplyOpts(opts)
	action := fmt.Sprintf("apply %s of", s.name)
	parent, err := newApplyBody(config)
	if err != nil {
		return err
	}
	body := parent
	if !apiutil.IsNil(options.SubResourceBody) {
		if body, err = newApplyBody(options.SubResourceBody); err != nil {
			return err
		}
	}
	form := &s.client.typedClient.formClient
	req := form.newRequest(action, VerbApply, parent.kind, parent.key)
	req.subResource, req.disableReadYourWrites = s.name, options.DisableReadYourWritesConsistency
	req.skipUnchanged = options.SkipUnchanged
	if s.name == "" {
		return fmt.Errorf("%s: the subresource name is empty", req)
	}
	if err := form.apply(ctx, req, body, options.AsPatchOptions()); err != nil || body == parent {
		return err
	}
	return parent.updateFrom(body.config)
}

// withParentKey returns body with the name and namespace of obj where body has none: the server requires them
// in the body too. It does not change the caller's body.
func withParentKey(body, obj Object) Object {
	if body.GetName() == obj.GetName() && body.GetNamespace() == obj.GetNamespace() {
		return body
	}
	out := body.DeepCopyObject().(Object)
	out.SetName(cmp.Or(body.GetName(), obj.GetName()))
	out.SetNamespace(cmp.Or(body.GetNamespace(), obj.GetNamespace()))
	return out
}

func bodyOr(body, obj Object) Object {
	if apiutil.IsNil(body) {
		return obj
	}
	return body
}
