// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache

import (
	"context"
	"fmt"
	"net/http"
	"reflect"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/apis/meta/internalversion"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/runtime/serializer"
	utilnet "k8s.io/apimachinery/pkg/util/net"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/client-go/rest"
	"k8s.io/utils/ptr"

	"github.com/wherry-dev/wherry/cache/internal/ownwrites"
	"github.com/wherry-dev/wherry/cache/packed"
	"github.com/wherry-dev/wherry/client/apiutil"
	"github.com/wherry-dev/wherry/internal/watchhttp"
)

// listWatch sends the lists and watches of one informer. Each call sends one request and passes its result on: client-go's
// reflector decides when to retry, resume or list again.
type listWatch struct {
	gvk      schema.GroupVersionKind
	resource string
	// namespace is empty for all namespaces and for kinds without.
	namespace  string
	scope      *scope
	client     rest.Interface
	timeout    time.Duration // of a list request, or 0
	namespaced bool
	once       bool         // a list request is not retried
	metadata   bool         // request metadata only
	onlyJSON   bool         // the objects cannot be read from protobuf
	packed     *packed.Kind // what packed objects decode into, nil if objects are stored decoded
	newItem    func() runtime.Object
	health     *health
	counts     *counts
	// shortWatches is the number of watches in a row that ended before minWatch, without an event.
	shortWatches atomic.Int32
	// cutLists is the number of streamed lists in a row that were closed before their end.
	cutLists atomic.Int32
	// latestListed is the version of the last list that asked for the latest state.
	latestListed atomic.Pointer[string]
	// changesLabels is set once the transform has changed a label. The server cannot apply the selectors of reads then.
	changesLabels atomic.Bool
	// transforming is held while the transform runs, which live reads call too.
	transforming sync.Mutex

	continuity    continuity
	restore       *restoreState
	versionWanted chan struct{} // see askForVersion
	listAgain     chan struct{} // see retryTransform
	listed        func()        // see outdateUnreadables
	usersInformer bool          // see Options.NewInformer

	isOptional func(schema.GroupVersionKind) bool
	absent     atomic.Bool // an optional kind was removed, and no watch has worked since
}

const (
	// listPageSize is the number of objects in a page of the reflector's lists. Its own 500 is meant for rare cases, while
	// our first list always has pages.
	listPageSize = 5000

	// metadataItems and metadataList are Accept headers for metadata: in protobuf or else in JSON.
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

// newMetadataScheme returns a scheme with the list options, the metadata types and the types of watch events.
func newMetadataScheme() *runtime.Scheme {
	s := runtime.NewScheme()
	metav1.AddToGroupVersion(s, optionsGV)
	if err := metav1.AddMetaToScheme(s); err != nil {
		panic(err) // cannot happen: it registers a fixed set of types
	}
	return s
}

// newListWatch makes the listWatch of one scope. example is an empty object of the kind in the form to be stored.
func (c *informerCache) newListWatch(example runtime.Object, gvk schema.GroupVersionKind, mapping *meta.RESTMapping, sc *scope, n *counts) (*listWatch, error) {
	form := apiutil.FormOf(example)
	lw := &listWatch{gvk: gvk, resource: mapping.Resource.Resource, scope: sc, metadata: form == apiutil.Metadata, counts: n}
	lw.versionWanted, lw.listAgain, lw.usersInformer = make(chan struct{}, 1), make(chan struct{}), c.newInformer != nil
	lw.health, lw.isOptional = newHealth(c, gvk.String()), c.isOptional
	_, readsProtobuf := example.(interface{ Unmarshal([]byte) error })
	lw.onlyJSON = form == apiutil.Unstructured || form == apiutil.Typed && !apiutil.SpeaksProtobuf(gvk) && (c.config.ContentType == "" || !readsProtobuf)
	if mapping.Scope.Name() == meta.RESTScopeNameNamespace {
		lw.namespace, lw.namespaced = sc.requestNamespace(), true
	}
	lw.timeout = c.http.Timeout
	httpClient := watchhttp.Client(c.http, watchhttp.End)
	config, scheme := rest.CopyConfig(c.config), metadataScheme
	switch {
	case c.packs(example, gvk, sc):
		lw.packed = &packed.Kind{GroupVersionKind: gvk, Type: reflect.TypeOf(example)}
		example = &packed.Object{}
		scheme = apiutil.SchemeFor(example, gvk, metadataScheme)
		if form == apiutil.Unstructured {
			config.ContentType = runtime.ContentTypeJSON
		}
	case form == apiutil.Typed:
		scheme = apiutil.SchemeFor(example, gvk, c.scheme)
	case form == apiutil.Metadata && config.ContentType == "":
		config.ContentType = runtime.ContentTypeProtobuf
	}
	lw.newItem = func() runtime.Object { return newLike(example, gvk) }
	var err error
	if form == apiutil.Typed && lw.packed == nil && (config.ContentType == runtime.ContentTypeJSON || lw.onlyJSON) {
		lw.client, err = lw.jsonClient(config, serializer.NewCodecFactory(scheme).WithoutConversion(), httpClient)
		return lw, err
	}
	lw.client, err = apiutil.RESTClientForGVK(gvk, false, form == apiutil.Unstructured && lw.packed == nil, config, serializer.NewCodecFactory(scheme), httpClient)
	return lw, err
}

// newLike returns an empty object of example's Go type. Those that carry their kind get it.
func newLike(example runtime.Object, gvk schema.GroupVersionKind) runtime.Object {
	obj := reflect.New(reflect.TypeOf(example).Elem()).Interface().(runtime.Object)
	if u, ok := obj.(*unstructured.Unstructured); ok {
		u.SetGroupVersionKind(gvk)
	}
	return obj
}

// listAll lists the scope, or a page of it, for the reflector.
func (lw *listWatch) listAll(ctx context.Context, opts metav1.ListOptions) (runtime.Object, error) {
	if latest := lw.latestListed.Load(); opts.ResourceVersion == "0" || latest != nil && *latest == opts.ResourceVersion {
		// With "0", a server may answer with a state from before this process's own writes. Streamed lists ask for the
		// latest state too. Its version is etcd's, which the watch cache of an older server reaches only with the kind's next
		// event. Until then, a list with that version would wait in vain.
		opts.ResourceVersion = ""
	}
	if opts.ResourceVersion != "" {
		// After a first list with pages, the reflector adds a limit to its last version. That asks for exactly the old state.
		opts.Limit = 0
	} else if opts.Limit > 0 && !lw.usersInformer {
		opts.Limit = listPageSize
	}
	if _, err := lw.restore.admit(opts.ResourceVersion == "" && opts.Continue == ""); err != nil {
		return nil, err
	}
	list, err := lw.listWith(ctx, lw.namespace, opts, lw.prepareForReflector)
	if lw.isRemoved(err) && opts.Continue == "" {
		if !lw.absent.Swap(true) {
			lw.health.log.Info("An optional kind was removed, will watch it again when it is installed")
		}
		list, err = &internalversion.List{}, nil
	}
	if err != nil {
		return nil, err
	}
	if opts.ResourceVersion == "" {
		lw.latestListed.Store(new(list.ResourceVersion))
	}
	if list.Continue == "" {
		lw.listCompleted()
	}
	return list, nil
}

// listCompleted is called at the end of each of the reflector's lists, before the store gets it.
func (lw *listWatch) listCompleted() {
	lw.counts.lists.Add(1)
	lw.continuity.listed()
	lw.listed()
}

// watch opens a watch of the scope for the reflector.
func (lw *listWatch) watch(ctx context.Context, opts metav1.ListOptions) (watch.Interface, error) {
	streamsList := opts.SendInitialEvents != nil
	if lw.absent.Load() && opts.ResourceVersion == "" && !streamsList { // the empty list has no version to go on from
		return nil, apierrors.NewGenericServerResponse(http.StatusNotFound, "watch", schema.GroupResource{Group: lw.gvk.Group, Resource: lw.resource}, "", "", 0, false)
	}
	restored, err := lw.restore.admit(opts.ResourceVersion == "" && streamsList)
	if err != nil {
		return nil, err
	}
	opts.Watch = true
	opts.AllowWatchBookmarks = lw.scope.bookmarks || streamsList // a bookmark marks the end of a streamed list
	req := lw.request(lw.namespace, opts)
	timeout := time.Duration(ptr.Deref(opts.TimeoutSeconds, 0)) * time.Second
	req.Timeout(timeout)
	if lw.metadata {
		req.SetHeader("Accept", metadataItems)
	}
	w, err := req.Watch(ctx)
	if err != nil {
		if utilnet.IsConnectionRefused(err) || apierrors.IsTooManyRequests(err) {
			lw.health.failed(ctx, err) // the reflector retries these without reporting them
		}
		return nil, err
	}
	if direct := lw.continuity.opened(timeout); !direct && !streamsList {
		lw.suspectRestore() // the last watch was interrupted, as it is for a restore
	}
	return lw.forward(ctx, w, streamsList, restored), nil
}

// askForVersion has the informer ask for the server's latest version soon. It does not wait.
func (lw *listWatch) askForVersion() {
	select {
	case lw.versionWanted <- struct{}{}:
	default:
	}
}

// suspectRestore has the informer compare its version with the server's soon.
func (lw *listWatch) suspectRestore() {
	lw.restore.suspect()
	lw.askForVersion()
}

// probeName is the name that a request for the server's version selects. It does no harm if an object has it.
const probeName = "wherry-version-probe"

// latestVersion asks for the server's latest version. The request names one object in one namespace, because a server reads
// objects from etcd until it has found enough that match the selectors. exact is false if the server has no such version, as
// some aggregated ones.
func (lw *listWatch) latestVersion(ctx context.Context) (version string, exact bool, err error) {
	opts, namespace := metav1.ListOptions{Limit: 1}, lw.namespace
	if lw.counts.lists.Load() == 0 { // then the caller wants to know whether the server still refuses the whole scope
		return lw.versionOfScope(ctx)
	}
	if _, named := lw.scope.field.RequiresExactMatch(metav1.ObjectNameField); !named { // a role may allow only that name
		opts.FieldSelector = metav1.ObjectNameField + "=" + probeName
	}
	if lw.namespaced && namespace == "" {
		namespace = metav1.NamespaceDefault
	}
	list, err := lw.list(ctx, namespace, opts)
	switch {
	case err == nil && ownwrites.IsNumber(list.ResourceVersion):
		return list.ResourceVersion, true, nil
	case err == nil || apierrors.IsBadRequest(err):
		return lw.versionOfScope(ctx)
	}
	return "", false, err
}

func (lw *listWatch) versionOfScope(ctx context.Context) (version string, exact bool, err error) {
	list, err := lw.list(ctx, lw.namespace, metav1.ListOptions{Limit: 1})
	if err != nil {
		return "", false, err
	}
	return list.ResourceVersion, false, nil
}

func isExpired(err error) bool { return apierrors.IsResourceExpired(err) || apierrors.IsGone(err) }

// request returns a list or watch request for the scope in a namespace.
func (lw *listWatch) request(namespace string, opts metav1.ListOptions) *rest.Request {
	if lw.namespace != "" && namespace != lw.namespace { // the scope has no objects there, and the role may have no rights
		opts.FieldSelector = strings.Trim(opts.FieldSelector+","+fields.OneTermEqualSelector(namespaceField, namespace).String(), ",")
		namespace = lw.namespace
	}
	if !lw.scope.label.Empty() {
		opts.LabelSelector = strings.Trim(lw.scope.label.String()+","+opts.LabelSelector, ",")
	}
	if scoped := lw.scope.field.String(); opts.FieldSelector == "" {
		opts.FieldSelector = scoped
	} else if scoped != "" {
		opts.FieldSelector += "," + scoped
	}
	if lw.scope.shard != nil {
		opts.ShardSelector = lw.scope.shard.String()
	}
	req := lw.client.Get().
		NamespaceIfScoped(namespace, namespace != "").
		Resource(lw.resource).
		SpecificallyVersionedParams(&opts, optionsCodec, optionsGV)
	if lw.onlyJSON {
		req.SetHeader("Accept", runtime.ContentTypeJSON) // client-go's feature gates may make CBOR the default
	}
	return req
}

// list sends one list request. The objects it returns are ready to be stored.
func (lw *listWatch) list(ctx context.Context, namespace string, opts metav1.ListOptions) (*internalversion.List, error) {
	return lw.listWith(ctx, namespace, opts, lw.prepare)
}

// listWith sends one list request, and passes each object through prepare.
func (lw *listWatch) listWith(ctx context.Context, namespace string, opts metav1.ListOptions, prepare func(runtime.Object) (runtime.Object, error)) (*internalversion.List, error) {
	req := lw.request(namespace, opts).Timeout(lw.timeout)
	if lw.once {
		req.MaxRetries(0)
	}
	if lw.metadata {
		req.SetHeader("Accept", metadataList)
	}
	result := req.Do(ctx)
	body, err := result.Raw()
	if err != nil {
		return nil, result.Error()
	}
	var contentType string
	result.ContentType(&contentType)
	list, err := lw.decodeList(body, contentType)
	if err != nil {
		return nil, fmt.Errorf("decode the list of %s: %w", lw.gvk, err)
	}
	if lw.scope.shard != nil { // the server may have sent all objects
		list.Items = slices.DeleteFunc(list.Items, func(obj runtime.Object) bool { return !inShard(lw.scope.shard, obj) })
	}
	for i := range list.Items {
		if list.Items[i], err = prepare(list.Items[i]); err != nil {
			return nil, err
		}
	}
	return list, nil
}
