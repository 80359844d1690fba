// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package client

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net/http"
	"slices"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/wherry-dev/wherry/client/apiutil"
	"github.com/wherry-dev/wherry/internal/schemes"
)

// subResourceClient reads and writes one subresource, of any kind and in any form.
type subResourceClient struct {
	client *client
	name   string
}

// newRequest returns a request for the subresource of parent. The response is decoded into body, or into parent if body is nil.
func (s *subResourceClient) newRequest(action string, verb Verb, parent, body Object) (*formClient, *request, *codec, error) {
	action = fmt.Sprintf("%s %s of", action, s.name)
	form, kind, err := s.client.resolve(parent)
	if err != nil {
		return nil, nil, nil, err
	}
	req := form.newRequest(action, verb, kind, ObjectKeyFromObject(parent))
	req.subResource, req.uid = s.name, parent.GetUID()
	switch {
	case verb == VerbCreate && s.name == "": // the request would create the body as an object
		return nil, nil, nil, fmt.Errorf("%s: the subresource name is empty", req)
	case (apiutil.IsNil(body) || body == parent) && (verb == VerbUpdate || verb == VerbPatch):
		req.intoParent = true
		return form, req, form.decodeInto(req, parent, kind), nil
	case apiutil.IsNil(body):
		return nil, nil, nil, fmt.Errorf("%s: subresource body: %w", req, apiutil.ErrNilObject)
	}
	codec := form.decodeInto(req, body, s.kindOfBody(body))
	if codec == protobufCodec && !apiutil.SpeaksProtobuf(kind) { // an extension API server may lack it, even for a Scale
		codec, req.accept = jsonCodec, jsonCodec.accept
	}
	return form, req, codec, nil
}

// kindOfBody does not fail for a type that is not in the scheme, because the server knows the kind of a subresource.
func (s *subResourceClient) kindOfBody(body Object) schema.GroupVersionKind {
	if !schemes.Lacks(s.client.scheme, apiutil.DefaultScheme(), body) {
		if kind, err := s.client.GroupVersionKindFor(body); err == nil {
			return kind
		}
	}
	return body.GetObjectKind().GroupVersionKind()
}

// decodeIntoParent decodes the response of a subresource into its parent. The response may have another kind, such as Scale.
// An unstructured parent then takes its content but keeps its own kind. A typed parent cannot hold it and stays as it is: with
// only the new resourceVersion, its next update would undo the write.
func (r *request) decodeIntoParent(a response) error {
	if kind := a.kind(); r.form == apiutil.Typed && !slices.Contains([]string{"", r.kind.Kind, statusKind.Kind}, kind) {
		r.into = nil // the observer reads the response instead
		return nil
	}
	err := decodeResponse(a, r.into, r.kind)
	if r.form == apiutil.Unstructured {
		r.into.GetObjectKind().SetGroupVersionKind(r.kind)
	}
	return err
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
	form, req, codec, err := s.newRequest("update", VerbUpdate, obj, options.SubResourceBody)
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
	form, req, _, err := s.newRequest("patch", VerbPatch, obj, options.SubResourceBody)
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
	var out Object
	if u, ok := body.(runtime.Unstructured); ok { // its deep copy panics for values such as an int
		content := maps.Clone(u.UnstructuredContent())
		if metadata, ok := content["metadata"].(map[string]any); ok {
			content["metadata"] = maps.Collect(maps.All(metadata))
		}
		out = &unstructured.Unstructured{Object: content}
	} else {
		out = body.DeepCopyObject().(Object)
	}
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
