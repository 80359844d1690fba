// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package listwatch

import (
	"context"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/apis/meta/internalversion"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/runtime/serializer"
	"k8s.io/client-go/rest"

	"github.com/wherry-dev/wherry/cache/internal/store"
	"github.com/wherry-dev/wherry/cache/packed"
	"github.com/wherry-dev/wherry/client/apiutil"
	"github.com/wherry-dev/wherry/internal/envelope"
	"github.com/wherry-dev/wherry/internal/watchhttp"
)

// A requester sends the requests for one scope, and decodes the responses. It knows nothing of the
// store.
type requester struct {
	config     *Config
	gvk        schema.GroupVersionKind
	resource   string
	namespace  string // empty for all namespaces, and for cluster-scoped kinds
	namespaced bool
	scope      *Scope
	client     rest.Interface

	noRetries    bool         // client-go must not retry list requests
	onlyMetadata bool         // request PartialObjectMetadata instead of whole objects
	onlyJSON     bool         // the objects cannot be read from protobuf
	packed       *packed.Kind // what packed objects decode into; nil if objects are stored decoded

	// newItem returns an empty object into which to decode one from the server.
	newItem func() runtime.Object

	// changesLabels is set once the transform has changed a label. From then on, the server cannot
	// evaluate the label selectors of reads.
	changesLabels atomic.Bool
	// hadUnreadable is set once an object has been replaced by a store.Unreadable.
	hadUnreadable atomic.Bool
	// transformMu serializes the calls of the transform by the reflector and by live reads.
	transformMu sync.Mutex
}

const (
	// listPageSize is the number of objects per page of the reflector's lists. client-go's default
	// of 500 assumes that lists are rarely paginated, but our first list always is. Pages are large
	// because each additional request can fail.
	listPageSize = 5000

	// smallPageSize replaces listPageSize where the size of a page determines peak memory: if a
	// transform may shrink the objects, and for Secrets, which are often large.
	smallPageSize = 500

	// metadataItems and metadataList are the Accept headers for a watch and for a list of metadata.
	// They prefer protobuf to JSON.
	metadataItems = "application/vnd.kubernetes.protobuf;as=PartialObjectMetadata;g=meta.k8s.io;v=v1," +
		"application/json;as=PartialObjectMetadata;g=meta.k8s.io;v=v1,application/json"
	metadataList = "application/vnd.kubernetes.protobuf;as=PartialObjectMetadataList;g=meta.k8s.io;v=v1," +
		"application/json;as=PartialObjectMetadataList;g=meta.k8s.io;v=v1,application/json"
)

var (
	optionsGV      = schema.GroupVersion{Version: "v1"}
	metadataScheme = newMetadataScheme()
	optionsCodec   = runtime.NewParameterCodec(metadataScheme)
)

// newMetadataScheme returns a scheme with the list options, the metadata types and the types of
// watch events.
func newMetadataScheme() *runtime.Scheme {
	s := runtime.NewScheme()
	metav1.AddToGroupVersion(s, optionsGV)
	if err := metav1.AddMetaToScheme(s); err != nil {
		panic(err) // cannot happen: it registers a fixed set of types
	}
	return s
}

// newRequester returns the requester for one scope. example is an empty object of the kind, in the
// form to be stored: typed, unstructured or metadata.
func newRequester(
	c *Config, example runtime.Object, gvk schema.GroupVersionKind, mapping *meta.RESTMapping, sc *Scope,
) (*requester, error) {
	form := apiutil.FormOf(example)
	r := &requester{config: c, gvk: gvk, resource: mapping.Resource.Resource, scope: sc, onlyMetadata: form == apiutil.Metadata}

	_, readsProtobuf := example.(envelope.Unmarshaler)
	asksForProtobuf := c.REST.ContentType != "" && readsProtobuf
	customResource := form == apiutil.Typed && !apiutil.SpeaksProtobuf(gvk) && !asksForProtobuf
	r.onlyJSON = form == apiutil.Unstructured || customResource

	if mapping.Scope.Name() == meta.RESTScopeNameNamespace {
		r.namespace, r.namespaced = sc.RequestNamespace(), true
	}

	// The scheme decides which Go type client-go's decoder creates for an event.
	config, scheme, httpClient := rest.CopyConfig(c.REST), metadataScheme, watchhttp.Client(c.HTTP, watchhttp.End)
	switch {
	case shouldPack(c, example, gvk, sc):
		r.packed = &packed.Kind{GroupVersionKind: gvk, Type: reflect.TypeOf(example)}
		example = &packed.Object{}
		scheme = apiutil.SchemeFor(example, gvk, metadataScheme)
		if form == apiutil.Unstructured {
			config.ContentType = runtime.ContentTypeJSON
		}
	case form == apiutil.Typed:
		scheme = apiutil.SchemeFor(example, gvk, c.Scheme)
	case form == apiutil.Metadata && config.ContentType == "":
		config.ContentType = runtime.ContentTypeProtobuf
	}
	r.newItem = func() runtime.Object { return NewLike(example, gvk) }

	var err error
	getsJSON := config.ContentType == runtime.ContentTypeJSON || r.onlyJSON
	if form == apiutil.Typed && r.packed == nil && getsJSON {
		r.client, err = r.jsonClient(config, serializer.NewCodecFactory(scheme).WithoutConversion(), httpClient)
		return r, err
	}
	r.client, err = apiutil.RESTClientForGVK(gvk, false, form == apiutil.Unstructured && r.packed == nil,
		config, serializer.NewCodecFactory(scheme), httpClient)
	return r, err
}

// shouldPack reports whether the objects of a scope are stored packed, that is, still encoded.
func shouldPack(c *Config, example runtime.Object, gvk schema.GroupVersionKind, sc *Scope) bool {
	form := apiutil.FormOf(example)
	if form == apiutil.Metadata || c.NewInformer != nil {
		return false
	}
	if sc.Packed != nil {
		return *sc.Packed
	}

	// By default, pack if reads copy their results anyway, and decoding an object costs about as
	// much as copying it, as it does for protobuf.
	_, readsProtobuf := example.(envelope.Unmarshaler)
	sendsProtobuf := apiutil.SpeaksProtobuf(gvk) && (c.REST.ContentType == "" || c.REST.ContentType == runtime.ContentTypeProtobuf)
	return form == apiutil.Typed && readsProtobuf && sendsProtobuf && !sc.Share && !sc.HasOwnTransform()
}

// NewLike returns an empty object of example's Go type. If that is Unstructured, its kind is set to
// gvk.
func NewLike(example runtime.Object, gvk schema.GroupVersionKind) runtime.Object {
	obj := reflect.New(reflect.TypeOf(example).Elem()).Interface().(runtime.Object)
	if u, ok := obj.(*unstructured.Unstructured); ok {
		u.SetGroupVersionKind(gvk)
	}
	return obj
}

// request builds a list or watch request in namespace, and adds the scope's selectors to those of
// opts.
func (r *requester) request(namespace string, opts metav1.ListOptions) *rest.Request {
	if r.namespace != "" && namespace != r.namespace {
		// The scope has no objects in that namespace, and RBAC may forbid a request there. Ask in
		// the scope's own namespace, with a field selector that matches nothing in it.
		opts.FieldSelector = strings.Trim(opts.FieldSelector+","+fields.OneTermEqualSelector(store.NamespaceField, namespace).String(), ",")
		namespace = r.namespace
	}

	if !r.scope.Label.Empty() {
		opts.LabelSelector = strings.Trim(r.scope.Label.String()+","+opts.LabelSelector, ",")
	}
	if scopeFields := r.scope.Field.String(); opts.FieldSelector == "" {
		opts.FieldSelector = scopeFields
	} else if scopeFields != "" {
		opts.FieldSelector += "," + scopeFields
	}
	if r.scope.Shard != nil {
		opts.ShardSelector = r.scope.Shard.String()
	}

	req := r.client.Get().
		NamespaceIfScoped(namespace, namespace != "").
		Resource(r.resource).
		SpecificallyVersionedParams(&opts, optionsCodec, optionsGV)
	if r.onlyJSON {
		// Be explicit, because client-go's feature gates may make CBOR the default.
		req.SetHeader("Accept", runtime.ContentTypeJSON)
	}
	return req
}

// list sends one list request. The objects it returns are ready to be stored.
func (r *requester) list(ctx context.Context, namespace string, opts metav1.ListOptions) (*internalversion.List, error) {
	return r.listWith(ctx, namespace, opts, r.prepare)
}

// listWith sends one list request, and passes each object through prepare.
func (r *requester) listWith(
	ctx context.Context, namespace string, opts metav1.ListOptions, prepare func(runtime.Object) (runtime.Object, error),
) (*internalversion.List, error) {
	req := r.request(namespace, opts).Timeout(r.config.HTTP.Timeout)
	if r.noRetries {
		req.MaxRetries(0)
	}
	if r.onlyMetadata {
		req.SetHeader("Accept", metadataList)
	}

	result := req.Do(ctx)
	body, err := result.Raw()
	if err != nil {
		return nil, result.Error() // unlike err, this tries to decode a Status from the body
	}

	var contentType string
	result.ContentType(&contentType)
	list, err := r.decodeList(body, contentType)
	if err != nil {
		return nil, fmt.Errorf("decode the list of %s: %w", r.gvk, err)
	}

	if r.scope.Shard != nil { // the server may have ignored the shard selector
		list.Items = slices.DeleteFunc(list.Items, func(obj runtime.Object) bool { return !InShard(r.scope.Shard, obj) })
	}
	for i := range list.Items {
		if list.Items[i], err = prepare(list.Items[i]); err != nil {
			return nil, err
		}
	}
	return list, nil
}
