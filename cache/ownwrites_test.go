// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache_test

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/servertest"
	"github.com/wherry-dev/wherry/internal/expect"
)

func TestTimeoutOfAReadNamesTheOwnWrite(t *testing.T) {
	for _, limit := range []time.Duration{time.Millisecond, time.Second} {
		t.Run(limit.String(), func(t *testing.T) {
			within(t, func(t *testing.T) {
				r, tr := startCrowded(t, cache.Options{}, 12)
				r.server.Hold("configmaps")
				r.must(r.client.Create(t.Context(), cm("a", "new")))

				err := r.client.List(r.timeout(limit), &corev1.ConfigMapList{}, client.Limit(1))

				r.wantErrors("DisableReadYourWritesConsistency", err)
				r.wantError("Timeout", apierrors.IsTimeout, err)
				expect.ErrorIs(t, "List", err, context.DeadlineExceeded)
				expect.Equal(t, "requests", tr.requests.Load(), 0)
			})
		})
	}
}

func TestSilentWatchIsLoggedOnceAfterHalfAMinute(t *testing.T) {
	within(t, func(t *testing.T) {
		log, r := logged(), startWithoutEvents(t, cache.Options{})
		r.must(r.client.Create(t.Context(), cm("a", "new")))
		r.get("a", "new")

		for _, want := range []int{0, 1, 1} {
			time.Sleep(31 * time.Second)
			expect.Equal(t, "entries in the log", strings.Count(log(), "has not observed recent writes"), want)
		}
	})
}

func TestEachFormKeepsOnlyTheLastWriteOfAnObject(t *testing.T) {
	within(t, func(t *testing.T) {
		r := start(t, cache.Options{}, configMap("a", "m"))
		for _, form := range everyForm {
			r.informer(newObject(form, "", ""))
		}
		r.server.Hold("configmaps")
		for n := range 5 {
			r.must(r.client.Patch(t.Context(), cm("a", "m"), merge(fmt.Sprintf(`{"data":{"n":"%d"}}`, n))))
		}

		expect.Equal(t, "unconfirmed writes", cache.UnconfirmedWrites(r.cache), len(everyForm))
	})
}

func TestInformerThatStartsDuringAWriteShowsIt(t *testing.T) {
	within(t, func(t *testing.T) {
		r := start(t, cache.Options{})
		r.server.Intercept(func(req *servertest.Request, serve serveFunc) (*http.Response, error) {
			if req.Verb == http.MethodPost {
				r.list()
				r.server.Hold("configmaps")
			}
			return serve()
		})

		r.must(r.client.Create(t.Context(), cm("a", "m")))

		r.want(r.list(), "[a/m]")
	})
}

func TestOwnWritesOfAClusterScopedKind(t *testing.T) {
	within(t, func(t *testing.T) {
		r, ns := start(t, cache.Options{}), managed("n", "yes")
		r.informer(ns)
		r.server.Hold("namespaces")
		ns.Spec.Finalizers = []corev1.FinalizerName{corev1.FinalizerKubernetes}
		r.must(r.client.Create(t.Context(), ns), r.client.Delete(t.Context(), ns))

		r.must(r.cache.Get(t.Context(), key("ignored", "n"), ns))

		expect.Equal(t, "it has a deletionTimestamp", ns.DeletionTimestamp != nil, true)
	})
}

// The answer of the scale subresource lacks the labels, so it does not say whether the cache selects the object.
func TestScaleOfASelectedObjectIsShown(t *testing.T) {
	within(t, func(t *testing.T) {
		r := startWithoutEvents(t, cache.Options{DefaultLabelSelector: selector("node")})
		write := client.Write{Verb: client.VerbUpdate, GroupVersionKind: configMapKind, Namespace: "a", Name: "m", SubResource: "scale"}
		scale := &metav1.ObjectMeta{ResourceVersion: r.server.Put(cmOn("m", "n1")).GetResourceVersion()}

		r.cache.(client.WriteObserver).ObserveWrite(write)(client.Outcome{Sent: true, Object: scale})

		r.want(r.list(), "[a/m]")
	})
}
