// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache_test

import (
	"fmt"
	"net/http"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	toolscache "k8s.io/client-go/tools/cache"

	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/client/apiutil"
	"github.com/wherry-dev/wherry/client/servertest"
	"github.com/wherry-dev/wherry/internal/expect"
)

// optionalHandler is the handler of a watch with builder.Optional.
type optionalHandler struct {
	toolscache.ResourceEventHandler
}

func (optionalHandler) KindIsOptional() bool { return true }

func (r *rig) stopServing() {
	r.server.Refuse("configmaps", servertest.Failure(http.StatusNotFound, metav1.StatusReasonNotFound, "no such version"))
	r.server.Expire("configmaps")
	time.Sleep(3 * time.Minute)
}

func TestUnservedVersionDeletesNothingForOtherHandlers(t *testing.T) {
	for _, form := range everyForm {
		for _, streams := range []bool{true, false} {
			t.Run(fmt.Sprint(form, ", streamed lists ", streams), func(t *testing.T) {
				within(t, func(t *testing.T) { unserveAndServe(t, form, streams) })
			})
		}
	}
}

func unserveAndServe(t *testing.T, form apiutil.Form, streams bool) {
	r := start(t, inAAndB, configMap("a", "stays"), configMap("a", "goes"))
	if !streams {
		r.server.RefuseInitialEvents()
	}
	obj, list := inForm(form)
	var other eventLog
	r.extended().MarkOptional(cm("", ""))
	r.handle(r.informer(cm("", "")), optionalHandler{new(eventLog).handler()})
	r.handle(r.informer(obj), other.handler())
	other.take()

	r.stopServing()
	r.want(other.take(), "[]")
	expect.ErrorIs(t, "List", r.cache.List(t.Context(), list), &meta.NoKindMatchError{})

	r.server.Remove("configmaps", "a", "goes")
	r.server.Put(configMap("a", "stays", labelled("changed", "yes")))
	r.server.Refuse("configmaps", nil)
	time.Sleep(3 * time.Minute)
	r.want(sorted(other.take()), "[missed the deletion of goes update stays]")
	r.wantList("[a/stays]", "0s")
}

func TestUnservedVersionIsEmptiedAfterTheLastOtherHandler(t *testing.T) {
	within(t, func(t *testing.T) {
		r := start(t, cache.Options{}, configMap("a", "one"))
		var optional eventLog
		informer := r.informer(cm("", ""))
		r.extended().MarkOptional(cm("", ""))
		r.handle(informer, optionalHandler{optional.handler()})
		other := r.handle(informer, new(eventLog).handler())

		r.stopServing()
		r.want(optional.take(), "[initial one]")

		r.must(informer.RemoveEventHandler(other))
		time.Sleep(3 * time.Minute)
		r.want(optional.take(), "[missed the deletion of one]")
	})
}
