// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/fields"

	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/client/servertest"
	"github.com/wherry-dev/wherry/internal/expect"
)

// restoreFrom sends all later requests to a server with an older state. Like a real one, it accepts a watch from a version
// that it has not reached, and sends nothing.
func (r *rig) restoreFrom(backup *servertest.Server) {
	r.switchTo(backup)
	r.server.Cut("configmaps")
	r.server.Cut("pods")
}

// switchTo is restoreFrom, but leaves the open watches alone.
func (r *rig) switchTo(backup *servertest.Server) {
	r.server.Intercept(func(req *servertest.Request, _ serveFunc) (*http.Response, error) {
		if from, _ := strconv.ParseInt(req.Query.Get("resourceVersion"), 10, 64); from > backup.Version() {
			return watchWith(time.Hour, internalErrorEvent)
		}
		req.HTTP.Body = io.NopCloser(bytes.NewReader(req.Body))
		return backup.RoundTrip(req.HTTP)
	})
}

func TestServerRestoredFromBackup(t *testing.T) {
	for name, restore := range map[string]func(r *rig, backup *servertest.Server){
		"create and read": func(r *rig, backup *servertest.Server) {
			r.restoreFrom(backup)
			r.must(r.client.Create(r.Context(), cm("a", "new")))
			for range 2 {
				r.wantFound("a", "new")
				r.want(r.list(), "[a/kept a/new]")
			}
			r.must(r.client.Delete(r.Context(), cm("a", "new")))
		},
		"patch": func(r *rig, backup *servertest.Server) {
			r.restoreFrom(backup)
			r.must(r.client.Patch(r.Context(), cm("a", "kept"), merge(`{"data":{"n":"1"}}`)))
		},
		"no write, and no connection is refused": (*rig).restoreFrom,
		"no write": func(r *rig, backup *servertest.Server) {
			r.server.Refuse("configmaps", &net.OpError{Op: "dial", Err: syscall.ECONNREFUSED})
			r.server.Cut("configmaps")
			time.Sleep(time.Second / 2)
			r.restoreFrom(backup)
		},
	} {
		for _, streams := range []bool{true, false} {
			t.Run(fmt.Sprint(name, ", streamed lists ", streams), func(t *testing.T) {
				within(t, func(t *testing.T) {
					lines, backup := logged(), servertest.New()
					backup.Put(configMap("a", "kept"))
					if !streams {
						backup.RefuseInitialEvents()
					}
					r := start(t, cache.Options{}, configMap("a", "kept"))
					for range 20 {
						r.server.Put(configMap("a", "lost"))
					}
					r.server.Put(object(corev1.SchemeGroupVersion.WithKind("Pod"), "a", "lost"))
					var pods eventLog
					r.handle(r.informer(&corev1.Pod{}), pods.handler())
					r.want(r.list(), "[a/kept a/lost]")
					time.Sleep(5 * time.Second)

					restore(r, backup)
					time.Sleep(20 * time.Second)
					backup.Put(configMap("a", "later"))
					r.want(pods.take(), "[initial lost missed the deletion of lost]")
					r.server.Forget()
					r.want(r.list(), "[a/kept a/later]")
					r.want(r.server.Count(""), 0)
					r.want(strings.Count(lines(), "restored from a backup"), 2)
				})
			})
		}
	}
}

// A write that changes nothing returns an old version, which is no sign of a restore.
func TestUnchangedObjectIsNoRestore(t *testing.T) {
	within(t, func(t *testing.T) {
		r := start(t, cache.Options{DefaultLabelSelector: selector("x=1")}, threeMaps...)
		r.list()
		r.must(r.client.Patch(t.Context(), cm("a", "m1"), merge(`{}`)), r.client.Patch(t.Context(), cm("a", "m2"), merge(`{}`)))
		r.server.Forget()
		r.want(r.list(), "[a/m1]")
		time.Sleep(time.Minute)
		r.want(r.server.Count(""), 0)
	})
}

// Some aggregated API servers give a list the version of its newest item, so that a deletion lowers it.
func TestListVersionOfNewestItemIsNoRestore(t *testing.T) {
	for _, beforeSelecting := range []bool{false, true} {
		within(t, func(t *testing.T) {
			log, r := logged(), start(t, cache.Options{}, configMap("a", "old"))
			r.server.Intercept(func(req *servertest.Request, serve serveFunc) (*http.Response, error) {
				resp, err := serve()
				if req.Verb != servertest.List || err != nil {
					return resp, err
				}
				var list corev1.ConfigMapList
				if err := json.NewDecoder(resp.Body).Decode(&list); err != nil {
					return nil, err
				}
				if list.ResourceVersion = ""; beforeSelecting || len(list.Items) > 0 {
					list.ResourceVersion = r.server.Object("configmaps", "a", "old").GetResourceVersion()
				}
				return servertest.Reply(http.StatusOK, &list), nil
			})
			r.list()
			for range 3 {
				r.must(r.client.Create(t.Context(), cm("a", "new")), r.client.Delete(t.Context(), cm("a", "new")))
				r.want(r.list(), "[a/old]")
				time.Sleep(15 * time.Second) // virtual time
			}
			r.want(log(), "")
			r.want(r.gauge("relists_total"), 1)
			r.want(r.gauge("unconfirmed_writes"), 0)
		})
	}
}

// Without its watch cache, a server reads objects from etcd until the page is full, unless the request names one.
func TestRequestForTheVersionNamesOneObject(t *testing.T) {
	for want, opts := range map[string]cache.Options{
		"default metadata.name=wherry-version-probe": {DefaultLabelSelector: selector("x=1")},
		"a metadata.name=wherry-version-probe":       {DefaultNamespaces: map[string]cache.Config{"a": {}}},
		"default metadata.name=m1":                   {DefaultFieldSelector: fields.OneTermEqualSelector("metadata.name", "m1")},
	} {
		within(t, func(t *testing.T) {
			r := start(t, opts, threeMaps...)
			r.list()
			r.must(r.client.Delete(t.Context(), cm("a", "m1")))
			r.server.Forget()
			time.Sleep(15 * time.Second) // virtual time
			requests := r.server.Requests()
			r.want(len(requests), 1)
			r.want(requests[0].Namespace+" "+requests[0].Query.Get("fieldSelector"), want)
			r.want(r.gauge("unconfirmed_writes"), 0)
		})
	}
}

// A restored server answers a write with a version that the store has passed. Here no watch breaks, so that is the only sign.
func TestOldVersionInAnAnswerRevealsARestore(t *testing.T) {
	for name, write := range map[string]func(r *rig) error{
		"a patch": func(r *rig) error {
			return r.client.Patch(r.Context(), cm("a", "m1"), merge(`{"data":{"k":"v"}}`))
		},
		"a new object that is not selected": func(r *rig) error { return r.client.Create(r.Context(), cm("a", "not-selected")) },
	} {
		t.Run(name, func(t *testing.T) {
			within(t, func(t *testing.T) {
				r, backup := start(t, cache.Options{DefaultLabelSelector: selector("x")}, threeMaps...), servertest.New()
				backup.Put(threeMaps[0])
				r.server.Put(configMap("a", "lost", labelled("x", "1")))
				r.server.Put(object(corev1.SchemeGroupVersion.WithKind("Pod"), "a", "lost", labelled("x", "1")))
				var pods eventLog

				r.handle(r.informer(&corev1.Pod{}), pods.handler())
				r.want(r.list(), "[a/lost a/m1]")

				time.Sleep(2 * time.Second)
				r.switchTo(backup)
				r.must(write(r))
				synctest.Wait()
				expect.Equal(t, "a/lost", r.get("a", "lost"), nil) // before the reflector has listed again

				time.Sleep(5 * time.Second)
				expect.Equal(t, "events of pods", pods.take(), []string{"initial lost", "missed the deletion of lost"})
			})
		})
	}
}

func TestQuestionForTheVersionIsRepeatedUnlessRefused(t *testing.T) {
	for code, want := range map[int][]string{500: {versionProbe, versionProbe, versionProbe}, 403: {versionProbe}} {
		t.Run(fmt.Sprintf("status %d", code), func(t *testing.T) {
			within(t, func(t *testing.T) {
				r := standBy(t)
				time.Sleep(2 * time.Second)
				r.server.Intercept(func(req *servertest.Request, serve serveFunc) (*http.Response, error) {
					if req.Verb == servertest.List {
						return nil, servertest.Failure(code, "", "no")
					}
					return serve()
				})

				got := r.costOf(func() {
					r.server.Cut("configmaps")
					time.Sleep(25 * time.Second)
				})

				expect.Equal(t, "cost", got, cost{Wait: 25 * time.Second, Lists: want})
			})
		})
	}
}
