// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache_test

import (
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/apiutil"
	"github.com/wherry-dev/wherry/client/servertest"
)

func TestWorkersListWhatTheyCreated(t *testing.T) {
	within(t, func(t *testing.T) {
		r, tr := startCrowded(t, cache.Options{}, 0)
		tr.delayEvents(300 * time.Millisecond)
		var workers sync.WaitGroup
		for worker := range 4 {
			workers.Go(func() {
				for n := range 40 {
					time.Sleep(time.Duration(7+13*worker) * time.Millisecond)
					name := fmt.Sprint("m", worker, "-", n)
					r.must(r.client.Create(t.Context(), cm("a", name)))
					if !slices.Contains(r.list(), "a/"+name) {
						t.Errorf("the list lacks %s", name)
					}
				}
			})
		}
		workers.Wait()
	})
}

func TestTransformThatDropsTheVersion(t *testing.T) {
	for _, packed := range []bool{false, true} {
		within(t, func(t *testing.T) {
			r := start(t, cache.Options{DefaultPacked: &packed, DefaultTransform: func(in any) (any, error) {
				m := in.(*corev1.ConfigMap)
				return &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: m.Namespace, Name: m.Name, Labels: m.Labels}}, nil
			}}, configMap("a", "ours"))
			r.list()
			r.server.Put(configMap("a", "theirs"))
			time.Sleep(5 * time.Second)
			r.server.Hold("configmaps")
			r.must(r.client.Delete(t.Context(), cm("a", "ours")))
			if r.get("a", "ours") != nil {
				t.Error("the deleted object was found")
			}
			r.server.Remove("configmaps", "a", "theirs")
			r.server.Cut("configmaps")
			r.server.Release("configmaps")
			time.Sleep(5 * time.Second)
			r.want(r.list(client.DisableReadYourWritesConsistency), "[]")
		})
	}
}

// The server does not know a label that the transform adds, so it must not be asked for it.
func TestTransformThatAddsALabel(t *testing.T) {
	for _, form := range everyForm {
		within(t, func(t *testing.T) {
			r := startWithoutEvents(t, cache.Options{DefaultTransform: func(in any) (any, error) {
				m := in.(*corev1.ConfigMap)
				m.Labels = m.Data
				return m, nil
			}}, configMap("a", "m"))
			r.must(r.client.Patch(t.Context(), newObject(form, "a", "m"), merge(`{"data":{"x":"1"}}`)))
			r.want(r.list(client.MatchingLabels{"x": "1"}), "[a/m]")
		})
	}
}

func TestVersionsThatAreNotNumbers(t *testing.T) {
	within(t, func(t *testing.T) {
		r := start(t, cache.Options{}, configMap("a", "m", data("n", "0")), configMap("a", "goes"))
		version := regexp.MustCompile(`"resourceVersion":"`)
		r.server.Intercept(func(req *servertest.Request, serve serveFunc) (*http.Response, error) {
			req.Query.Set("resourceVersion", strings.TrimPrefix(req.Query.Get("resourceVersion"), "v"))
			answer, err := serve()
			if err == nil {
				answer.Body = relay(req.HTTP.Context(), answer.Body, func(line []byte) ([]byte, time.Duration) {
					return version.ReplaceAll(line, []byte("${0}v")), 0
				})
			}
			return answer, err
		})
		r.list()
		r.server.Hold("configmaps")
		r.must(r.client.Patch(t.Context(), cm("a", "m"), merge(`{"data":{"n":"1"}}`)), r.client.Delete(t.Context(), cm("a", "goes")))
		for range 3 {
			r.want(r.get("a", "m").Data["n"], 1)
			r.want(r.list(), "[a/m]")
			time.Sleep(time.Minute)
		}
		r.server.Release("configmaps")
		synctest.Wait()
		r.server.Forget()
		r.want(r.get("a", "m").Data["n"], 1)
		r.want(r.list(), "[a/m]")
		r.want(r.server.Count("LIST"), 0)
		r.server.Put(configMap("a", "m", data("n", "2")))
		synctest.Wait()
		r.want(r.get("a", "m").Data["n"], 2)
		time.Sleep(3 * time.Minute)
		r.want(r.gauge("unconfirmed_writes"), 0)

		// With a healthy watch, the event confirms a write.
		r.server.Forget()
		r.must(r.client.Patch(t.Context(), cm("a", "m"), merge(`{"data":{"n":"3"}}`)))
		r.want(r.get("a", "m").Data["n"], 3)
		r.want(r.server.Count("LIST"), 0)
	})
}

func TestMetadataHasItsOwnSettings(t *testing.T) {
	within(t, func(t *testing.T) {
		metadata, _ := inForm(apiutil.Metadata)
		r := start(t, cache.Options{ByObject: map[client.Object]cache.ByObject{cm("", ""): {Label: selector("x=1")}, metadata: {}}}, threeMaps...)
		r.want(r.list(), "[a/m1]")
		r.must(r.client.Get(t.Context(), key("a", "m2"), metadata))
	})
}

func TestEachNamespaceDecidesOnCopies(t *testing.T) {
	for _, shared := range []string{"a", "b"} {
		within(t, func(t *testing.T) {
			namespaces := map[string]cache.Config{"a": {}, "b": {}}
			namespaces[shared] = cache.Config{UnsafeDisableDeepCopy: new(true)}
			r := start(t, cache.Options{DefaultNamespaces: namespaces}, configMap("a", "m", data("k", "v")), configMap("b", "m", data("k", "v")))
			var list corev1.ConfigMapList
			r.must(r.client.List(t.Context(), &list))
			r.want(len(list.Items), 2)
			for _, m := range list.Items {
				m.Data["k"] = "changed"
				if got := r.get(m.Namespace, "m").Data["k"]; (got == "changed") != (m.Namespace == shared) {
					r.Fatalf("got %q in the namespace %s, want a change in %s alone", got, m.Namespace, shared)
				}
			}
		})
	}
}

// If an index function fails in one namespace, lists of the others are complete.
func TestIndexFailsInAnotherNamespace(t *testing.T) {
	within(t, func(t *testing.T) {
		r := start(t, cache.Options{}, configMap("a", "good", data("k", "v")), configMap("b", "bad"))
		r.must(r.cache.IndexField(t.Context(), cm("", ""), "f", func(o client.Object) []string {
			return []string{o.(*corev1.ConfigMap).Data["k"][:1]}
		}))
		r.want(r.list(client.InNamespace("a"), client.MatchingFields{"f": "v"}), "[a/good]")
	})
}

func TestLaterPagesShowOwnWrites(t *testing.T) {
	for _, lag := range []time.Duration{0, time.Second, time.Hour} {
		within(t, func(t *testing.T) {
			r, tr := startCrowded(t, cache.Options{}, 6)
			tr.delayEvents(lag)
			var list corev1.ConfigMapList
			next := func() []string {
				r.must(r.client.List(t.Context(), &list, client.MatchingLabels{"node": "elsewhere"}, client.Limit(2), client.Continue(list.Continue)))
				return keysOf(t, &list)
			}
			r.want(append(next(), next()...), "[a/unrelated0 a/unrelated1 a/unrelated2 a/unrelated3]")
			r.must(r.client.Create(t.Context(), cmOn("unrelated3a", "elsewhere")), r.client.Create(t.Context(), cmOn("unrelated3b", "n1")))
			r.must(r.client.Delete(t.Context(), cm("a", "unrelated4")))
			r.want(next(), "[a/unrelated3a a/unrelated5]")
			r.want(list.Continue, "")
		})
	}
}

// A server removes a pod in two steps even without a grace period. The state in between is over when DeleteAllOf returns.
func TestDeleteAllOfInTwoSteps(t *testing.T) {
	within(t, func(t *testing.T) {
		r := startWithoutEvents(t, cache.Options{}, configMap("a", "m"))
		m := r.get("a", "m")
		r.server.Intercept(func(*servertest.Request, serveFunc) (*http.Response, error) {
			answer := servertest.Reply(http.StatusOK, corev1.ConfigMapList{TypeMeta: metav1.TypeMeta{Kind: "ConfigMapList"}, Items: []corev1.ConfigMap{*m}})
			m.DeletionTimestamp, m.DeletionGracePeriodSeconds = new(metav1.Now()), new(int64(0))
			r.server.Put(m)
			r.server.Remove("configmaps", "a", "m")
			r.server.Intercept(nil)
			return answer, nil
		})
		r.must(r.client.DeleteAllOf(t.Context(), cm("", ""), client.InNamespace("a")))
		r.server.Advance("configmaps")
		synctest.Wait()
		r.want(r.list(), "[]")
	})
}
