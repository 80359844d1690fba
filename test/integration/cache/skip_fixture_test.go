// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache_test

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"sync/atomic"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus/promhttp"
	"k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/rest"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/apiutil"
	"github.com/wherry-dev/wherry/cluster"
)

// skipFixture plays an operator that writes one object through a client with SkipUnchangedWrites.
// It counts the client's requests, to tell which writes were skipped.
type skipFixture struct {
	t         *testing.T
	random    *rand.Rand // only for the random test
	cluster   cluster.Cluster
	namespace string
	typed     bool    // whether the object is cached with its Go type
	template  string  // see skipTemplates
	desired   choices // the object of the template that the operator wants

	client     client.Client
	requests   atomic.Int64 // since restartClient
	loseAnswer atomic.Bool  // of the next request

	skipped             int // the skipped writes that writeAndVerifySkip has seen
	skippedAfterRestart int // of these, the applies of a client that had not sent anything yet
}

const (
	maySkip    client.SkipUnchanged = true
	alwaysSend client.SkipUnchanged = false
)

func newSkipFixture(t *testing.T, cachedAs apiutil.Form, template string) *skipFixture {
	f := &skipFixture{
		t:         t,
		cluster:   start(t, config),
		namespace: namespace(t),
		typed:     cachedAs == apiutil.Typed,
		template:  template,
	}
	f.restartClient()
	return f
}

var errAnswerLost = errors.New("the answer was lost")

// restartClient replaces the client with one that remembers no writes. The cache stays.
func (f *skipFixture) restartClient() {
	counting := rest.CopyConfig(config)
	counting.WarningHandler = rest.NoWarnings{}
	counting.Wrap(func(next http.RoundTripper) http.RoundTripper {
		return promhttp.RoundTripperFunc(func(r *http.Request) (*http.Response, error) {
			f.requests.Add(1)
			answer, err := next.RoundTrip(r)
			if err == nil && f.loseAnswer.Swap(false) {
				return nil, errors.Join(errAnswerLost, answer.Body.Close())
			}
			return answer, err
		})
	})

	var err error
	f.client, err = client.New(counting, client.Options{
		Scheme:     scheme,
		Mapper:     live.RESTMapper(),
		FieldOwner: "operator",
		Cache: &client.CacheOptions{
			Reader:                          f.cluster.GetCache(),
			Unstructured:                    true,
			EnableReadYourWritesConsistency: new(true),
			SkipUnchangedWrites:             true,
		},
	})
	must(f.t, err)
	f.requests.Store(0)
}

func (f *skipFixture) object(c choices) *unstructured.Unstructured {
	u, err := c.object(f.template, f.namespace)
	must(f.t, err)
	return u
}

// apply applies u with force. If u has only a status, it goes to that subresource.
func (f *skipFixture) apply(c client.Client, u *unstructured.Unstructured, skip client.SkipUnchanged) error {
	if u.Object["spec"] == nil && u.Object["status"] != nil {
		return c.Status().Apply(f.t.Context(), client.ApplyConfigurationFromUnstructured(u),
			client.ForceOwnership, skip)
	}
	return c.Apply(f.t.Context(), client.ApplyConfigurationFromUnstructured(u), client.ForceOwnership, skip)
}

func (f *skipFixture) applyDesired() error {
	return f.apply(f.client, f.object(f.desired), maySkip)
}

// awaitCached waits until the cache has the server's object, which it creates if there is none.
func (f *skipFixture) awaitCached() client.Object {
	latest := f.object(f.desired)
	if live.Get(f.t.Context(), client.ObjectKeyFromObject(latest), latest) != nil {
		must(f.t, live.Create(f.t.Context(), latest))
	}
	// A short pause: this is done thousands of times.
	for end := time.Now().Add(timeout); time.Now().Before(end); time.Sleep(time.Millisecond) {
		obj := f.inForm(latest)
		err := f.client.Get(f.t.Context(), client.ObjectKeyFromObject(obj), obj)
		if err == nil && obj.GetResourceVersion() == latest.GetResourceVersion() {
			return obj
		}
	}
	f.t.Fatal("the cache has not caught up")
	return nil
}

// inForm returns a copy of an object in the form of the cache.
func (f *skipFixture) inForm(obj client.Object) client.Object {
	u, ok := obj.(*unstructured.Unstructured)
	if !ok || !f.typed {
		return obj.DeepCopyObject().(client.Object)
	}
	typed, err := scheme.New(u.GroupVersionKind())
	must(f.t, err, runtime.DefaultUnstructuredConverter.FromUnstructured(u.Object, typed))
	return typed.(client.Object)
}

// The ways in which the operator writes.
const (
	byUpdate = iota
	byPatch
	byApply
)

// writeAndVerifySkip makes one write. If that is skipped, the server gets it too, and must give the
// same answer.
func (f *skipFixture) writeAndVerifySkip(style int) {
	ctx, before, requests := f.t.Context(), f.awaitCached(), f.requests.Load()
	write := func(skip client.SkipUnchanged) (client.Object, error) {
		obj, desired := f.inForm(before), f.object(f.desired)
		switch style {
		case byUpdate:
			obj.SetLabels(desired.GetLabels())
			return obj, f.client.Update(ctx, obj, skip)
		case byPatch:
			obj.SetLabels(desired.GetLabels())
			return obj, f.client.Patch(ctx, obj,
				client.MergeFromWithOptions(before, client.MergeFromWithOptimisticLock{}), skip)
		}
		return desired, f.apply(f.client, desired, skip)
	}

	skippedResult, err := write(maySkip)
	if f.requests.Load() > requests {
		return // it was not skipped
	}

	serverResult, serverErr := write(alwaysSend)
	what := fmt.Sprintf("write (style %d) of %v", style, f.object(f.desired))
	switch {
	case err != nil || serverErr != nil:
		f.t.Fatalf("%s: got %v when skipped and %v when sent, want no errors", what, err, serverErr)
	case f.requests.Load() == requests:
		f.t.Fatalf("%s: it was skipped despite SkipUnchanged(false)", what)
	case !equality.Semantic.DeepEqual(f.inForm(skippedResult), f.inForm(serverResult)):
		f.t.Fatalf("%s:\nskipped: %v\nsent:    %v", what, skippedResult, serverResult)
	}

	f.skipped++
	if requests == 0 && style == byApply {
		f.skippedAfterRestart++
	}
}
