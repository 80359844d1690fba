// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package failures

import (
	"cmp"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	utilruntime "k8s.io/apimachinery/pkg/util/runtime"
	"k8s.io/apimachinery/pkg/util/strategicpatch"
	"k8s.io/client-go/kubernetes/scheme"
)

const (
	configMaps = "configmaps"
	leases     = "leases.coordination.k8s.io"

	// freshnessWait is how long the watch cache waits for a version that it has not reached.
	freshnessWait = 3 * time.Second
	// continueFormat is the format of a continue token: a version and an offset.
	continueFormat = "%d_%d"
)

// kinds has the kind of each resource that the server stores.
var kinds = map[string]schema.GroupVersionKind{
	configMaps:             {Version: "v1", Kind: "ConfigMap"},
	"secrets":              {Version: "v1", Kind: "Secret"},
	"events":               {Version: "v1", Kind: "Event"},
	"events.events.k8s.io": {Group: "events.k8s.io", Version: "v1", Kind: "Event"},
	leases:                 {Group: "coordination.k8s.io", Version: "v1", Kind: "Lease"},
}

// server is an in-memory API server that runs on a fake clock. It follows the rules of
// kube-apiserver's watch cache and etcd storage. It never fails by itself: the network injects
// the faults.
type server struct {
	streams    streamSupport
	aggregated bool // it has aggregated discovery

	mu sync.Mutex // never held while time passes
	store
	installed  []schema.GroupVersionKind // what discovery shows
	cacheReady time.Time                 // when the watch cache works again after a restart
}

// newServer returns a server with the ConfigMaps old-0, old-1 and so on.
func newServer(sc *script) *server {
	s := &server{
		streams:    sc.streams,
		aggregated: sc.aggregated,
		installed:  installedAtStart(),
		store:      store{current: map[key]object{}, changed: make(chan struct{})},
	}
	for i := range sc.objects {
		s.put(configMaps, &corev1.ConfigMap{ObjectMeta: objectMeta(fmt.Sprint("old-", i))})
	}
	return s
}

// locked calls f with the lock held, so that f may use the store.
func (s *server) locked(f func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	f()
}

// serve answers any request.
func (s *server) serve(r *request) *http.Response {
	s.mu.Lock()
	defer s.mu.Unlock()
	version, err := strconv.Atoi(cmp.Or(r.options.ResourceVersion, "0"))
	if err != nil {
		return r.errorResponse(apierrors.NewBadRequest(err.Error()))
	}

	old := s.current[r.key]
	switch {
	case r.resource == "":
		return s.discover(r)
	case kinds[r.resource].Empty(), r.name != "" && old == nil:
		return r.errorResponse(apierrors.NewNotFound(schema.ParseGroupResource(r.resource), r.name))
	case r.Method == http.MethodDelete:
		s.remove(r.key)
		return r.objectResponse(http.StatusOK, &metav1.Status{
			TypeMeta: metav1.TypeMeta{APIVersion: "v1", Kind: "Status"},
			Status:   metav1.StatusSuccess,
			Details:  &metav1.StatusDetails{Name: r.name, Kind: r.resource, UID: old.GetUID()},
		})
	case r.Method != http.MethodGet:
		return s.write(r, old)
	case r.name != "":
		return r.objectResponse(http.StatusOK, r.inRequestedForm(old))
	case r.options.Watch:
		return s.watch(r, version)
	}
	return s.list(r, version)
}

// write answers a create, an update or a patch. For a create, old is nil.
func (s *server) write(r *request, old object) *http.Response {
	obj := must(scheme.Scheme.New(kinds[r.resource])).(object)
	body := r.body
	if r.Method == http.MethodPatch {
		// The patches have no lists, so a JSON merge patch and a strategic one mean the same.
		body = must(strategicpatch.StrategicMergePatch(must(json.Marshal(old)), body, obj))
	}
	if err := runtime.DecodeInto(scheme.Codecs.UniversalDeserializer(), body, obj); err != nil {
		return r.errorResponse(apierrors.NewBadRequest(err.Error()))
	}

	if old == nil {
		return s.create(r, obj)
	}
	return s.update(r, old, obj)
}

func (s *server) create(r *request, obj object) *http.Response {
	if obj.GetResourceVersion() != "" {
		return r.statusResponse(http.StatusInternalServerError) // like kube-apiserver
	}
	if s.current[key{r.resource, obj.GetName()}] != nil {
		resource := schema.ParseGroupResource(r.resource)
		return r.errorResponse(apierrors.NewAlreadyExists(resource, obj.GetName()))
	}
	return r.objectResponse(http.StatusCreated, s.put(r.resource, obj))
}

func (s *server) update(r *request, old, obj object) *http.Response {
	if version := obj.GetResourceVersion(); version != "" && version != old.GetResourceVersion() {
		return r.statusResponse(http.StatusConflict)
	}
	if string(r.body) == "{}" { // an empty patch keeps the resourceVersion
		return r.objectResponse(http.StatusOK, r.inRequestedForm(old))
	}
	return r.objectResponse(http.StatusOK, r.inRequestedForm(s.put(r.resource, obj)))
}

// cacheVersion returns the version that the watch cache of a resource has reached. The cache
// learns of writes to other kinds only through etcd's progress reports, which only servers with
// streamed lists request.
func (s *server) cacheVersion(resource string) int {
	v := s.version()
	if s.streams == streamsServed {
		return v
	}
	for v > s.cacheStart && s.history[v-1].resource != resource {
		v--
	}
	return v
}

// list chooses between etcd and the watch cache, as kube-apiserver does.
func (s *server) list(r *request, version int) *http.Response {
	opts := r.options
	hasMatch := opts.ResourceVersionMatch != ""
	exact := opts.ResourceVersionMatch == metav1.ResourceVersionMatchExact
	implicitlyExact := !hasMatch && opts.Limit > 0 && version > 0
	cacheIsReady := !time.Now().Before(s.cacheReady)

	switch {
	case opts.SendInitialEvents != nil,
		hasMatch && opts.ResourceVersion == "",
		hasMatch && opts.Continue != "",
		exact && version == 0:
		return r.statusResponse(http.StatusUnprocessableEntity)
	case opts.Continue != "":
		var tokenVersion, offset int
		_, err := fmt.Sscanf(opts.Continue, continueFormat, &tokenVersion, &offset)
		if err != nil || version != 0 {
			return r.statusResponse(http.StatusBadRequest)
		}
		return s.listFromEtcd(r, tokenVersion, offset)
	case opts.ResourceVersion == "":
		return s.listFromEtcd(r, s.version(), 0)
	case exact, implicitlyExact:
		return s.listFromEtcd(r, version, 0)
	case cacheIsReady:
		return s.listFromCache(r, version)
	case opts.Limit > 0 && r.fields.Empty(): // cheap enough for etcd while the cache starts
		return s.listFromEtcd(r, s.version(), 0)
	default:
		return r.retryLaterResponse()
	}
}

// listFromEtcd returns a page at exactly the given version.
func (s *server) listFromEtcd(r *request, version, offset int) *http.Response {
	switch {
	case version < s.compacted:
		return r.statusResponse(http.StatusGone)
	case version > s.version():
		return r.errorResponse(versionTooLarge())
	}
	return s.page(r, version, offset, int(r.options.Limit))
}

// listFromCache returns the newest state of the watch cache, and waits briefly if that is older
// than atLeast.
func (s *server) listFromCache(r *request, atLeast int) *http.Response {
	if atLeast == 0 { // kube-apiserver then ignores the limit
		return s.page(r, s.cacheVersion(r.resource), 0, 0)
	}
	if atLeast > s.cacheVersion(r.resource) {
		s.mu.Unlock()
		sleep(r.Context(), freshnessWait)
		s.mu.Lock()
	}
	if atLeast > s.cacheVersion(r.resource) {
		return r.errorResponse(versionTooLarge())
	}
	return s.page(r, s.cacheVersion(r.resource), 0, int(r.options.Limit))
}

// page returns up to limit objects, starting at offset. A limit of 0 means all.
func (s *server) page(r *request, version, offset, limit int) *http.Response {
	kind := kinds[r.resource]
	kind.Kind += "List"
	list := must(scheme.Scheme.New(kind)).(objectList)
	if r.metadataOnly {
		list = &metav1.PartialObjectMetadataList{}
		kind = metav1.SchemeGroupVersion.WithKind("PartialObjectMetadataList")
	}
	list.GetObjectKind().SetGroupVersionKind(kind)
	list.SetResourceVersion(strconv.Itoa(version))

	objects := s.objectsAt(r.resource, version)
	objects = slices.DeleteFunc(objects, func(obj object) bool { return !r.selects(obj) })
	objects = objects[offset:]
	if limit > 0 && len(objects) > limit {
		objects = objects[:limit]
		list.SetContinue(fmt.Sprintf(continueFormat, version, offset+limit))
	}

	var items []runtime.Object
	for _, obj := range objects {
		items = append(items, r.inRequestedForm(obj))
	}
	utilruntime.Must(meta.SetList(list, items))
	return r.objectResponse(http.StatusOK, list)
}

// versionTooLarge is the error for a version that the server has not reached.
func versionTooLarge() *apierrors.StatusError {
	err := apierrors.NewTimeoutError("Too large resource version", 1)
	err.ErrStatus.Details.Causes = []metav1.StatusCause{{Type: metav1.CauseTypeResourceVersionTooLarge}}
	return err
}
