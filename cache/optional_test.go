// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache_test

import (
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	toolscache "k8s.io/client-go/tools/cache"

	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/client/apiutil"
	"github.com/wherry-dev/wherry/client/servertest"
	"github.com/wherry-dev/wherry/internal/expect"
)

// If the server stops serving the API version of an optional kind, the objects may still exist in
// another version. So the cache reports them as deleted only if all handlers have declared the kind
// optional. Any other handler might clean up after objects that are still in use.
// The recorded event "missed the deletion of x" is a deletion with a DeletedFinalStateUnknown.

// severalRetries is enough time on the fake clock for an informer to notice a change of the server.
const severalRetries = 3 * time.Minute

// optionalHandler is the handler of a watch with builder.Optional.
type optionalHandler struct {
	toolscache.ResourceEventHandler
}

func (optionalHandler) KindIsOptional() bool { return true }

// stopServingConfigMaps ends the watches of ConfigMaps, and answers further reads with status 404.
func (r *rig) stopServingConfigMaps() {
	err := servertest.Failure(http.StatusNotFound, metav1.StatusReasonNotFound, "no such version")
	r.server.Refuse("configmaps", err)
	r.server.Expire("configmaps")
}

func TestUnservedVersionDeletesNothingForOtherHandlers(t *testing.T) {
	for _, form := range everyForm { // typed, unstructured and metadata
		t.Run(form.String(), func(t *testing.T) {
			runWithAndWithout(t, "streaming lists", func(t *testing.T, streaming bool) {
				checkOnlyRealChangesAreReported(t, form, streaming)
			})
		})
	}
}

func checkOnlyRealChangesAreReported(t *testing.T, form apiutil.Form, streaming bool) {
	r := start(t, cache.Options{DefaultNamespaces: namespaceSet("a", "b")},
		configMap("a", "stays"), configMap("a", "goes"))
	if !streaming {
		r.server.RefuseInitialEvents()
	}
	obj, list := inForm(form)
	r.extended().MarkOptional(&corev1.ConfigMap{})
	r.handle(r.informer(&corev1.ConfigMap{}), optionalHandler{idleHandler()})
	ordinaryEvents := r.recordEvents(obj)
	ordinaryEvents.take() // discards the initial events

	// While the version is not served, reads fail and the ordinary handler hears nothing.
	r.stopServingConfigMaps()
	time.Sleep(severalRetries)

	r.wantNoEvents(ordinaryEvents)
	expect.ErrorIs(t, "List", r.cache.List(t.Context(), list), &meta.NoKindMatchError{})

	// When it is served again, the handler learns what has changed in the meantime.
	r.server.Remove("configmaps", "a", "goes")
	r.server.Put(configMap("a", "stays", labelled("changed", "yes")))
	r.server.Refuse("configmaps", nil)
	time.Sleep(severalRetries)

	wantEvents := []string{"missed the deletion of goes", "update stays"}
	expect.Equal(t, "events", sorted(ordinaryEvents.take()), wantEvents)
	r.wantListFromMemory([]string{"a/stays"})
}

func TestUnservedVersionIsEmptiedAfterTheLastOtherHandler(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := start(t, cache.Options{}, configMap("a", "one"))
		informer := r.informer(&corev1.ConfigMap{})
		r.extended().MarkOptional(&corev1.ConfigMap{})
		optionalEvents := new(eventLog)
		r.handle(informer, optionalHandler{optionalEvents.handler()})
		ordinaryHandler := r.handle(informer, idleHandler())

		r.stopServingConfigMaps()
		time.Sleep(severalRetries)
		r.wantEvents(optionalEvents, "initial one") // and no deletion

		r.must(informer.RemoveEventHandler(ordinaryHandler))
		time.Sleep(severalRetries)
		r.wantEvents(optionalEvents, "missed the deletion of one")
	})
}
