// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache_test

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"testing"
	"testing/iotest"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"

	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/log"
	"github.com/wherry-dev/wherry/client/servertest"
)

// startCrowded returns a rig whose cache has the index "node" and n objects that no test asks for.
func startCrowded(t *testing.T, opts cache.Options, n int) (*rig, *traffic) {
	r := prepare(t, opts)
	for i := range n {
		r.server.Put(on("a", fmt.Sprint("unrelated", i), "elsewhere"))
	}
	tr := r.measure()
	r.must(r.cache.IndexField(t.Context(), cm("", ""), "node", node))
	r.start()
	return r, tr
}

// cmOn returns a ConfigMap whose label and field "node" have a value.
func cmOn(name, node string) *corev1.ConfigMap {
	m := cm("a", name)
	m.Labels, m.Data = map[string]string{"node": node}, map[string]string{"node": node}
	return m
}

func keepEverything(in any) (any, error) { return in, nil }

func TestListIgnoresWritesThatItCannotSelect(t *testing.T) {
	for _, opts := range []cache.Options{{}, {DefaultTransform: keepEverything}, {DefaultPacked: new(true)}} {
		within(t, func(t *testing.T) {
			r, tr := startCrowded(t, opts, 200)
			r.server.Hold("configmaps")
			r.must(r.client.Create(t.Context(), cmOn("new", "n1")), r.client.Delete(t.Context(), cm("a", "unrelated0")))
			began := time.Now()
			r.want(r.list(client.MatchingLabels{"node": "n2"}), "[]")
			r.want(r.list(client.MatchingFields{"node": "n2"}), "[]")
			r.want(r.list(client.MatchingFields{"metadata.name": "unrelated1"}), "[a/unrelated1]")
			r.want(tr.requests.Load(), 0)
			r.want(time.Since(began), time.Duration(0))
		})
	}
}

func TestLiveReadsAreNarrow(t *testing.T) {
	for name, c := range map[string]struct {
		option   client.ListOption
		requests int
		takes    time.Duration
	}{
		"label":       {client.MatchingLabels{"node": "n1"}, 1, 100 * time.Millisecond},
		"name":        {client.MatchingFields{"metadata.name": "new"}, 1, 100 * time.Millisecond},
		"field index": {client.MatchingFields{"node": "n1"}, 0, 3 * time.Second},
		"limit":       {client.Limit(1), 0, 3 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			within(t, func(t *testing.T) {
				r, tr := startCrowded(t, cache.Options{DefaultLabelSelector: selector("node")}, 200)
				tr.delayEvents(3 * time.Second)
				r.must(r.client.Create(t.Context(), cmOn("new", "n1")))
				began := time.Now()
				for range 10 {
					r.want(r.list(c.option), "[a/new]")
				}
				r.want(tr.objects.Load(), c.requests)
				r.want(tr.requests.Load(), c.requests)
				r.want(time.Since(began), c.takes)
			})
		})
	}
}

// A term with != must not narrow a live read to the very object or namespace that it excludes.
func TestNegatedFieldsShowOwnWrites(t *testing.T) {
	for terms, want := range map[string]string{
		"metadata.name!=unrelated0": "[a/new]",
		"metadata.namespace!=b":     "[a/new a/unrelated0]",
		"node!=elsewhere":           "[a/new]",
	} {
		within(t, func(t *testing.T) {
			r, _ := startCrowded(t, cache.Options{}, 1)
			r.server.Hold("configmaps")
			r.must(r.client.Create(t.Context(), cmOn("new", "n1")))
			r.want(r.list(client.MatchingFieldsSelector{Selector: fields.ParseSelectorOrDie(terms)}), want)
		})
	}
}

// With a healthy watch, a write that brings no event costs one small request at most.
func TestWritesWithoutEvents(t *testing.T) {
	deleteAll := func(r *rig, node string) error {
		return r.client.DeleteAllOf(r.Context(), cm("", ""), client.InNamespace("a"), client.MatchingLabels{"node": node})
	}
	for name, c := range map[string]struct {
		write    func(r *rig) error
		requests int
	}{
		"DeleteAllOf of nothing":     {func(r *rig) error { return deleteAll(r, "none") }, 0},
		"DeleteAllOf of everything":  {func(r *rig) error { return deleteAll(r, "elsewhere") }, 0},
		"outside the field selector": {func(r *rig) error { return r.client.Create(r.Context(), cmOn("new", "n1")) }, 0},
		"without the selected field": {func(r *rig) error { return r.client.Create(r.Context(), cm("a", "new")) }, 1},
	} {
		t.Run(name, func(t *testing.T) {
			within(t, func(t *testing.T) {
				r, tr := startCrowded(t, cache.Options{DefaultFieldSelector: fields.OneTermEqualSelector("data.node", "elsewhere")}, 200)
				r.must(c.write(r))
				var live corev1.ConfigMapList
				for range 10 {
					r.must(r.client.List(t.Context(), &live))
					r.want(r.list(client.MatchingFields{"node": "n1"}), "[]")
					r.wantMissing("a", "new")
					if stored := r.server.Object("configmaps", "a", "unrelated0"); (len(live.Items) > 0) != (stored != nil) {
						r.Fatalf("the list has %d objects, but a/unrelated0 on the server is %v", len(live.Items), stored)
					}
				}
				r.want(tr.objects.Load(), 0)
				r.want(tr.requests.Load(), c.requests)
			})
		})
	}
}

func TestGetAfterFailedDeleteAllOf(t *testing.T) {
	within(t, func(t *testing.T) {
		r, tr := startCrowded(t, cache.Options{}, 200)
		r.loseNextAnswer(false)
		r.wantFailure(r.client.DeleteAllOf(t.Context(), cm("", ""), client.InNamespace("a")))
		r.server.Intercept(tr.intercept)
		r.wantFound("a", "unrelated0")
		r.want(tr.objects.Load(), 1)
	})
}

func TestLostAnswerToCreateWithGeneratedName(t *testing.T) {
	for _, stored := range []bool{true, false} {
		for _, option := range []client.ListOption{client.MatchingLabels{"node": "n1"}, client.MatchingFields{"node": "n1"}} {
			within(t, func(t *testing.T) {
				r, tr := startCrowded(t, cache.Options{}, 200)
				tr.delayEvents(time.Second)
				r.server.Put(object(widgetKind, "a", "other")) // so that the store is not at the server's version
				m := cmOn("", "n1")
				m.GenerateName = "new-"
				r.loseNextAnswer(stored)
				r.wantFailure(r.client.Create(t.Context(), m))
				r.server.Intercept(tr.intercept)
				r.wantFound("a", "unrelated0")
				if got := r.list(option, client.InNamespace("a")); (len(got) == 1) != stored {
					r.Fatalf("got %v; want one object: %t", got, stored)
				}
				r.want(tr.requests.Load(), 1)
				wantBelow(r, "transferred objects", tr.objects.Load(), 2)
			})
		}
	}
}

// If the watch hangs, lists by a field index share one download, which has pages and is followed by a pause.
func TestDownloadIsTheLastResort(t *testing.T) {
	within(t, func(t *testing.T) {
		lines := logged()
		r, tr := startCrowded(t, cache.Options{}, 1190)
		r.server.Hold("configmaps")
		began := time.Now()
		for round, ends := range []time.Duration{5 * time.Second, 17 * time.Second} {
			var workers sync.WaitGroup
			for n := range 10 {
				workers.Go(func() {
					r.must(r.client.Create(t.Context(), cmOn(fmt.Sprint("new", round, "-", n), fmt.Sprint("n", n))))
					r.want(len(r.list(client.MatchingFields{"node": fmt.Sprint("n", n)})), round+1)
				})
			}
			workers.Wait()
			r.want(tr.requests.Load(), 3*(round+1))
			r.want(time.Since(began), ends)
		}
		time.Sleep(5 * time.Minute)
		r.want(strings.Count(lines(), "has not observed recent writes"), 1)
		r.wantAllConfirmed()
	})
}

// The event ends a read whose request hangs or has failed. Without one, the read fails in time and says why.
func TestLiveReadThatFails(t *testing.T) {
	for name, c := range map[string]struct {
		hangs      bool
		lag, takes time.Duration
	}{
		"hangs":               {true, 3 * time.Second, 3 * time.Second},
		"fails":               {false, time.Second, time.Second},
		"hangs, and no event": {true, time.Hour, 32100 * time.Millisecond},
		"fails, and no event": {false, time.Hour, 2100 * time.Millisecond},
	} {
		t.Run(name, func(t *testing.T) {
			within(t, func(t *testing.T) {
				r, tr := startCrowded(t, cache.Options{}, 0)
				tr.delayEvents(c.lag)
				r.must(r.client.Create(t.Context(), cm("a", "new")))
				r.server.Intercept(func(req *servertest.Request, _ serveFunc) (*http.Response, error) {
					if c.hangs {
						select {
						case <-req.HTTP.Context().Done():
							return nil, req.HTTP.Context().Err()
						case <-time.After(3 * time.Minute):
						}
					}
					return nil, servertest.Failure(503, metav1.StatusReasonServiceUnavailable, "busy")
				})
				began := time.Now()
				err := r.client.Get(t.Context(), key("a", "new"), cm("", ""))
				r.want(time.Since(began), c.takes)
				if c.takes == c.lag {
					r.must(err)
				} else if err == nil || !strings.Contains(err.Error(), "write by this client") || apierrors.IsTimeout(err) != c.hangs {
					t.Errorf("got %v", err)
				}
			})
		})
	}
}

// client-go logs an error when a request is cancelled during its answer. For a live read, that is normal.
func TestOvertakenLiveReadIsNotLogged(t *testing.T) {
	within(t, func(t *testing.T) {
		r, tr := startCrowded(t, cache.Options{}, 0)
		tr.delayEvents(time.Second)
		r.must(r.client.Create(t.Context(), cm("a", "new")))
		r.server.Intercept(func(req *servertest.Request, _ serveFunc) (*http.Response, error) {
			<-req.HTTP.Context().Done()
			answer := servertest.Reply(http.StatusOK, nil)
			answer.Body = io.NopCloser(iotest.ErrReader(req.HTTP.Context().Err()))
			return answer, nil
		})
		lines := logged()
		r.must(r.client.Get(log.IntoContext(t.Context(), log.Log), key("a", "new"), cm("", "")))
		r.want(lines(), "")
	})
}

// A webhook may refuse one object after others are deleted, and do so in every reconcile.
func TestRefusedDeleteAllOf(t *testing.T) {
	for _, lag := range []time.Duration{0, time.Second} {
		within(t, func(t *testing.T) {
			r, tr := startCrowded(t, cache.Options{}, 200)
			r.must(r.client.Create(t.Context(), cmOn("goes", "n1")), r.client.Create(t.Context(), cmOn("stays", "n1")))
			time.Sleep(time.Second)
			tr.delayEvents(lag)
			r.server.Intercept(func(*servertest.Request, serveFunc) (*http.Response, error) {
				r.server.Intercept(tr.intercept)
				r.server.Remove("configmaps", "a", "goes")
				r.server.Put(object(widgetKind, "a", "other"))
				return nil, servertest.Failure(403, metav1.StatusReasonForbidden, "denied")
			})
			err := r.client.DeleteAllOf(t.Context(), cm("", ""), client.InNamespace("a"), client.MatchingLabels{"node": "n1"})
			r.wantError("Forbidden", apierrors.IsForbidden, err)
			r.want(r.list(client.MatchingFields{"node": "n1"}), "[a/stays]")
			r.want(tr.objects.Load(), 1)
		})
	}
}
