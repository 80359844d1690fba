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
)

// kinds are the resources that the server stores.
var kinds = map[string]schema.GroupVersionKind{
	configMaps:             {Version: "v1", Kind: "ConfigMap"},
	"secrets":              {Version: "v1", Kind: "Secret"},
	"events":               {Version: "v1", Kind: "Event"},
	"events.events.k8s.io": {Group: "events.k8s.io", Version: "v1", Kind: "Event"},
	leases:                 {Group: "coordination.k8s.io", Version: "v1", Kind: "Lease"},
}

// server answers requests by the rules of kube-apiserver's cacher and etcd3 store. Faults are up to the network.
type server struct {
	streams    streamSupport
	aggregated bool

	mu sync.Mutex // never held while time passes
	store
	installed  []schema.GroupVersionKind // what discovery shows
	cacheReady time.Time
}

func newServer(sc *script) *server {
	s := &server{
		streams: sc.streams, aggregated: sc.aggregated, installed: installedAtStart(),
		store: store{current: map[key]object{}, changed: make(chan struct{})},
	}
	for i := range sc.objects {
		s.put(configMaps, &corev1.ConfigMap{ObjectMeta: named(fmt.Sprint("old-", i))})
	}
	return s
}

func (s *server) locked(f func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	f()
}

func (s *server) serve(r *request) *http.Response {
	s.mu.Lock()
	defer s.mu.Unlock()
	version, err := strconv.Atoi(cmp.Or(r.options.ResourceVersion, "0"))
	old := s.current[r.key]
	switch {
	case err != nil:
		return r.refuse(apierrors.NewBadRequest(err.Error()))
	case r.resource == "":
		return s.discover(r)
	case kinds[r.resource].Empty(), r.name != "" && old == nil:
		return r.refuse(apierrors.NewNotFound(schema.ParseGroupResource(r.resource), r.name))
	case r.Method == http.MethodDelete:
		s.remove(r.key)
		return r.answer(http.StatusOK, &metav1.Status{
			TypeMeta: metav1.TypeMeta{APIVersion: "v1", Kind: "Status"},
			Status:   metav1.StatusSuccess, Details: &metav1.StatusDetails{Name: r.name, Kind: r.resource, UID: old.GetUID()},
		})
	case r.Method != http.MethodGet:
		return s.write(r, old)
	case r.name != "":
		return r.answer(http.StatusOK, r.inForm(old))
	case r.options.Watch:
		return s.watch(r, version)
	}
	return s.list(r, version)
}

func (s *server) write(r *request, old object) *http.Response {
	obj, body := must(scheme.Scheme.New(kinds[r.resource])).(object), r.body
	if r.Method == http.MethodPatch { // the patches have no lists, so both kinds of merge patch mean the same
		body = must(strategicpatch.StrategicMergePatch(must(json.Marshal(old)), body, obj))
	}
	err := runtime.DecodeInto(scheme.Codecs.UniversalDeserializer(), body, obj)
	switch version := obj.GetResourceVersion(); {
	case err != nil:
		return r.refuse(apierrors.NewBadRequest(err.Error()))
	case old != nil && version != "" && version != old.GetResourceVersion():
		return r.refuse(statusError(http.StatusConflict, 0))
	case old != nil && string(r.body) == "{}":
		return r.answer(http.StatusOK, r.inForm(old))
	case old != nil:
		return r.answer(http.StatusOK, r.inForm(s.put(r.resource, obj)))
	case version != "":
		return r.refuse(statusError(http.StatusInternalServerError, 0))
	case s.current[key{r.resource, obj.GetName()}] != nil:
		return r.refuse(apierrors.NewAlreadyExists(schema.ParseGroupResource(r.resource), obj.GetName()))
	}
	return r.answer(http.StatusCreated, s.put(r.resource, obj))
}

// cacheVersion is how far the watch cache of a resource is. It learns of writes to other kinds only through etcd's
// progress reports, which servers with streamed lists request.
func (s *server) cacheVersion(resource string) int {
	v := s.version()
	for s.streams != streamsServed && v > s.cacheStart && s.history[v-1].resource != resource {
		v--
	}
	return v
}

func (s *server) list(r *request, version int) *http.Response {
	o := r.options
	switch {
	case o.SendInitialEvents != nil,
		o.ResourceVersionMatch != "" && (o.ResourceVersion == "" || o.Continue != ""),
		o.ResourceVersionMatch == metav1.ResourceVersionMatchExact && version == 0:
		return r.refuse(statusError(http.StatusUnprocessableEntity, 0))
	case o.Continue != "":
		var at, offset int
		if _, err := fmt.Sscanf(o.Continue, "%d_%d", &at, &offset); err != nil || version != 0 {
			return r.refuse(statusError(http.StatusBadRequest, 0))
		}
		return s.listFromEtcd(r, at, offset)
	case o.ResourceVersion == "":
		return s.listFromEtcd(r, s.version(), 0)
	case o.ResourceVersionMatch == metav1.ResourceVersionMatchExact, o.ResourceVersionMatch == "" && o.Limit > 0 && version > 0:
		return s.listFromEtcd(r, version, 0)
	case !time.Now().Before(s.cacheReady):
		return s.listFromCache(r, version)
	case o.Limit > 0 && r.fields.Empty():
		return s.listFromEtcd(r, s.version(), 0)
	}
	return r.refuse(statusError(http.StatusTooManyRequests, 1))
}

func (s *server) listFromEtcd(r *request, version, offset int) *http.Response {
	switch {
	case version < s.compacted:
		return r.refuse(statusError(http.StatusGone, 0))
	case version > s.version():
		return r.refuse(versionTooLarge())
	}
	return s.page(r, version, offset, int(r.options.Limit))
}

func (s *server) listFromCache(r *request, atLeast int) *http.Response {
	if atLeast == 0 {
		return s.page(r, s.cacheVersion(r.resource), 0, 0)
	}
	if atLeast > s.cacheVersion(r.resource) {
		s.mu.Unlock()
		sleep(r.Context(), freshnessWait)
		s.mu.Lock()
	}
	if atLeast > s.cacheVersion(r.resource) {
		return r.refuse(versionTooLarge())
	}
	return s.page(r, s.cacheVersion(r.resource), 0, int(r.options.Limit))
}

func (s *server) page(r *request, version, offset, limit int) *http.Response {
	kind := kinds[r.resource]
	kind.Kind += "List"
	list := must(scheme.Scheme.New(kind)).(objectList)
	if r.partial {
		list, kind = &metav1.PartialObjectMetadataList{}, metav1.SchemeGroupVersion.WithKind("PartialObjectMetadataList")
	}
	list.GetObjectKind().SetGroupVersionKind(kind)
	list.SetResourceVersion(strconv.Itoa(version))
	objects := slices.DeleteFunc(s.at(r.resource, version), func(o object) bool { return !r.selects(o) })[offset:]
	if limit > 0 && len(objects) > limit {
		objects = objects[:limit]
		list.SetContinue(fmt.Sprintf("%d_%d", version, offset+limit))
	}
	var items []runtime.Object
	for _, obj := range objects {
		items = append(items, r.inForm(obj))
	}
	utilruntime.Must(meta.SetList(list, items))
	return r.answer(http.StatusOK, list)
}

func versionTooLarge() *apierrors.StatusError {
	err := apierrors.NewTimeoutError("Too large resource version", 1)
	err.ErrStatus.Details.Causes = []metav1.StatusCause{{Type: metav1.CauseTypeResourceVersionTooLarge}}
	return err
}
