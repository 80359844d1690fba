// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package client

import (
	"context"
	"net/http"

	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/wherry-dev/wherry/client/apiutil"
)

// formClient sends the requests of one form.
type formClient struct {
	form   apiutil.Form
	sender *requestSender
}

type (
	typedClient        struct{ formClient }
	unstructuredClient struct{ formClient }
	metadataClient     struct{ formClient }
)

// newRequest returns a request for one object.
func (f *formClient) newRequest(action string, verb Verb, kind schema.GroupVersionKind, key ObjectKey) *request {
	return &request{
		action: action, verb: verb, method: httpMethods[verb],
		form: f.form, kind: kind, namespace: key.Namespace, name: key.Name,
	}
}

// decodeInto makes a request decode its response into obj, and returns obj's codec.
func (f *formClient) decodeInto(req *request, obj Object, kind schema.GroupVersionKind) *codec {
	codec := codecFor(obj, kind, f.sender.noProtobuf)
	req.into, req.intoKind, req.accept = obj, kind, codec.accept
	req.form = apiutil.FormOf(obj)
	return codec
}

func (f *formClient) get(ctx context.Context, kind schema.GroupVersionKind, key ObjectKey, obj Object, opts []GetOption) error {
	req := f.newRequest("get", "", kind, key)
	req.method = http.MethodGet
	f.decodeInto(req, obj, kind)
	if len(opts) > 0 {
		req.query = encodeQuery(new(GetOptions).ApplyOptions(opts).AsGetOptions())
	}
	return f.sender.do(ctx, req)
}

func (f *formClient) list(ctx context.Context, item schema.GroupVersionKind, list ObjectList, opts []ListOption) error {
	options := new(ListOptions).ApplyOptions(opts)
	req := f.newListRequest("list", item, list, options)
	req.into, req.intoKind = list, apiutil.ListKind(item)
	req.query = encodeQuery(options.AsListOptions())
	return f.sender.do(ctx, req)
}

func (f *formClient) newListRequest(action string, item schema.GroupVersionKind, list ObjectList, options *ListOptions) *request {
	req := f.newRequest(action, "", item, ObjectKey{Namespace: options.Namespace})
	req.method, req.collection, req.accept = http.MethodGet, true, codecFor(list, item, f.sender.noProtobuf).acceptList
	return req
}
