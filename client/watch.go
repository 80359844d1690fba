// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package client

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"reflect"
	"sync"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/runtime/serializer"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/client-go/rest"

	"github.com/wherry-dev/wherry/client/apiutil"
)

// watcher creates a REST client for each watch, because the decoder of a watch depends on the kind.
type watcher struct {
	config     *rest.Config
	httpClient *http.Client
	scheme     *runtime.Scheme
}

// Watch watches the objects that match the options, always on the API server.
func (c *client) Watch(ctx context.Context, list ObjectList, opts ...ListOption) (watch.Interface, error) {
	form, kind, err := c.resolve(list)
	if err != nil {
		return nil, err
	}
	return form.watch(ctx, apiutil.ItemKind(kind), list, opts)
}

func (f *formClient) watch(ctx context.Context, item schema.GroupVersionKind, list ObjectList, opts []ListOption) (watch.Interface, error) {
	options := new(ListOptions).ApplyOptions(opts)
	raw := options.AsListOptions()
	raw.Watch, raw.Limit, raw.Continue = true, 0, "" // the server rejects paging options in a watch
	req := f.newListRequest("watch", item, list, options)
	resource, err := f.sender.resources.find(ctx, item)
	if err != nil {
		return nil, req.lookupFailed(err)
	}
	if err := req.validate(resource); err != nil {
		return nil, fmt.Errorf("%s: %w", req, err)
	}
	req.query = encodeQuery(raw)
	client, accept, err := f.sender.watcher.restClient(f.form, item, list)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", req, err)
	}
	req.accept = accept
	events, err := resource.restRequest(client, req).Watch(ctx)
	if status := (*apierrors.StatusError)(nil); errors.As(err, &status) {
		return nil, f.sender.addHint(ctx, req, resource, status)
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", req, err)
	}
	return events, nil
}

// restClient returns a REST client for watches of a kind in a form, and their Accept header.
func (w *watcher) restClient(form apiutil.Form, item schema.GroupVersionKind, list ObjectList) (rest.Interface, string, error) {
	cfg := rest.CopyConfig(w.config)
	cfg.GroupVersion, cfg.ContentType = new(item.GroupVersion()), jsonType
	accept := jsonType
	switch form {
	case apiutil.Unstructured:
		client, err := apiutil.RESTClientForGVK(item, true, true, cfg, serializer.CodecFactory{}, w.httpClient)
		return client, accept, err
	case apiutil.Metadata:
		cfg.NegotiatedSerializer = kindSerializer{metaSerializer(), item}
		accept = metadataCodec.accept
	default:
		obj, err := newItem(list)
		if err != nil {
			return nil, "", err
		}
		cfg.NegotiatedSerializer = serializer.NewCodecFactory(apiutil.SchemeFor(obj, item, w.scheme)).WithoutConversion()
		accept = codecFor(obj, item, w.noProtobuf()).accept
	}
	client, err := rest.UnversionedRESTClientForConfigAndClient(cfg, w.httpClient)
	return client, accept, err
}

func (w *watcher) noProtobuf() bool {
	return w.config.ContentType != "" && w.config.ContentType != protobufType
}

// newItem returns an empty item of a typed list.
func newItem(list ObjectList) (runtime.Object, error) {
	items, err := meta.GetItemsPtr(list)
	if err != nil {
		return nil, err
	}
	t := reflect.TypeOf(items).Elem().Elem()
	if t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	obj, ok := reflect.New(t).Interface().(runtime.Object)
	if !ok {
		return nil, fmt.Errorf("the items of %T have type %s, which is not a runtime.Object", list, t)
	}
	return obj, nil
}

// metaSerializer decodes Status and metadata objects.
var metaSerializer = sync.OnceValue(func() runtime.NegotiatedSerializer {
	s := runtime.NewScheme()
	metav1.AddToGroupVersion(s, schema.GroupVersion{Version: "v1"})
	_ = metav1.AddMetaToScheme(s) // fails only if a type is registered twice
	return serializer.NewCodecFactory(s).WithoutConversion()
})

// kindSerializer sets the requested kind on decoded metadata objects, in place of "PartialObjectMetadata".
type kindSerializer struct {
	runtime.NegotiatedSerializer
	kind schema.GroupVersionKind
}

func (s kindSerializer) DecoderToVersion(d runtime.Decoder, gv runtime.GroupVersioner) runtime.Decoder {
	return kindDecoder{s.NegotiatedSerializer.DecoderToVersion(d, gv), s.kind}
}

type kindDecoder struct {
	runtime.Decoder
	kind schema.GroupVersionKind
}

func (d kindDecoder) Decode(data []byte, defaults *schema.GroupVersionKind, into runtime.Object) (runtime.Object, *schema.GroupVersionKind, error) {
	obj, kind, err := d.Decoder.Decode(data, defaults, into)
	if err == nil && apiutil.FormOf(obj) == apiutil.Metadata {
		obj.GetObjectKind().SetGroupVersionKind(d.kind)
	}
	return obj, kind, err
}
