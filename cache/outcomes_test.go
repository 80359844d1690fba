// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"

	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/servertest"
)

const (
	askForM        = "; a metadata.name=m"
	askForVersion  = "; default metadata.name=wherry-version-probe"
	askAndDownload = "5s" + askForM + "; a" // the first answer shows that the store is behind
)

// outcomeCase is a write of a/m in the namespace a, its outcome, and what three reads cost while the watch hangs: a Get of the object,
// a large List that selects it, and a small List that does not.
type outcomeCase struct {
	write   client.Write
	outcome client.Outcome
	costs   [3]string
}

// mAt returns a/m. The cache has version 22 of it, and the server version 23.
func mAt(version string) *corev1.ConfigMap {
	m := cmOn("m", "n1")
	m.ResourceVersion = version
	return m
}

func (c outcomeCase) run(t *testing.T) {
	inA := client.InNamespace("a")
	for n, read := range []func(r *rig){
		func(r *rig) { r.get("a", "m") },
		func(r *rig) { r.list(inA, client.MatchingFields{"node": "n1"}) },
		func(r *rig) { r.list(inA, client.MatchingLabels{"node": "n2"}) },
	} {
		within(t, func(t *testing.T) {
			r, _ := startCrowded(t, cache.Options{}, 11)
			r.server.Put(cmOn("m", "n1"))
			synctest.Wait()
			r.server.Hold("configmaps")
			r.want(r.server.Put(cmOn("m", "n1")).GetResourceVersion(), 23)
			c.write.GroupVersionKind, c.write.Namespace, c.outcome.Sent = configMapKind, "a", true
			r.cache.(client.WriteObserver).ObserveWrite(c.write)(c.outcome)
			r.wantList("[]", "0s", client.InNamespace("b"))
			r.want(r.cost(func() { read(r) }), c.costs[n])
		})
	}
}

func TestCostOfReadsAfterAWriteOfOneObject(t *testing.T) {
	write := func(verb client.Verb, subresource string) client.Write {
		return client.Write{Verb: verb, Name: "m", SubResource: subresource}
	}
	const atOnce, later = "0s" + askForM, "100ms" + askForM
	known, deleted := [3]string{later, "5s; a", "0s"}, [3]string{later, askAndDownload, "0s"}
	unknown := [3]string{atOnce, askAndDownload, atOnce}
	scale := client.Outcome{Object: &metav1.ObjectMeta{ResourceVersion: "23"}, ContentType: "application/json", Body: []byte(`{}`)}
	for name, c := range map[string]outcomeCase{
		"update":                {write(client.VerbUpdate, ""), client.Outcome{Object: mAt("23")}, known},
		"no change":             {write(client.VerbUpdate, ""), client.Outcome{Object: mAt("22")}, [3]string{"0s", "0s", "0s"}},
		"status":                {write(client.VerbUpdate, "status"), client.Outcome{Object: mAt("23")}, known},
		"scale":                 {write(client.VerbUpdate, "scale"), scale, [3]string{later, askAndDownload, later}},
		"no version":            {write(client.VerbUpdate, ""), client.Outcome{Object: mAt("")}, unknown},
		"version is no number":  {write(client.VerbUpdate, ""), client.Outcome{Object: mAt("v23")}, deleted},
		"eviction":              {write(client.VerbCreate, "eviction"), client.Outcome{}, unknown},
		"deletion":              {write(client.VerbDelete, ""), client.Outcome{}, deleted},
		"deletion, with object": {write(client.VerbDelete, ""), client.Outcome{Object: mAt("22")}, deleted},
		"deletion, no answer":   {write(client.VerbDelete, ""), client.Outcome{Err: errBroken, Unknown: true}, unknown},
	} {
		t.Run(name, c.run)
	}
}

func TestCostOfReadsAfterAWriteWithoutAName(t *testing.T) {
	all := client.Write{Verb: client.VerbDeleteAllOf, List: &client.ListOptions{}}
	some := client.Write{Verb: client.VerbDeleteAllOf, List: &client.ListOptions{LabelSelector: selector("node=n1")}}
	create := func(m client.Object) client.Write { return client.Write{Verb: client.VerbCreate, Object: m} }
	failed := func(code int) client.Outcome { return client.Outcome{Err: errBroken, Unknown: true, StatusCode: code} }
	deleted := func(metadata string) client.Outcome {
		const list = `{"kind":"ConfigMapList","items":[{"metadata":{"namespace":"a","name":"m","labels":{"node":"n1"},%s}}]}`
		return client.Outcome{Body: fmt.Appendf(nil, list, metadata)}
	}
	const terminating, later = `"deletionTimestamp":"2000-01-01T00:00:00Z",`, "100ms" + askForM
	const byLabel, download = "0s; a node=n1", "5s; a node=n1; a"
	unknown, known := [3]string{"0s" + askForM, "5s" + askForVersion + "; a", "0s; a node=n2"}, [3]string{later, askAndDownload, "0s"}
	for name, c := range map[string]outcomeCase{
		"deleted":            {some, deleted(`"resourceVersion":"22"`), known},
		"in a grace period":  {some, deleted(terminating + `"resourceVersion":"22","deletionGracePeriodSeconds":30`), known},
		"nothing left to do": {some, deleted(terminating + `"resourceVersion":"22","finalizers":["f"]`), [3]string{"0s", "0s", "0s"}},
		"an invalid list":    {all, deleted(`"resourceVersion":22`), unknown},
		"a status":           {all, client.Outcome{StatusCode: 200, Body: []byte(`{"kind":"Status"}`)}, unknown},
		"refused":            {some, failed(403), [3]string{unknown[0], download, byLabel}},
		"timed out":          {some, failed(504), unknown},
		"no answer":          {some, failed(0), unknown},
		"create with labels": {create(cmOn("", "n1")), failed(0), [3]string{"0s", download, byLabel}},
		"create without":     {create(cm("a", "")), failed(0), [3]string{"0s", unknown[1], unknown[2]}},
	} {
		t.Run(name, c.run)
	}
}

func TestLimitsOfASmallList(t *testing.T) {
	for _, c := range []struct {
		cached int
		limit  client.Limit
		cost   string
	}{{100, 0, "100ms; *"}, {101, 0, "5s; *"}, {11, 1, "100ms; *"}, {12, 1, "5s; *"}} {
		within(t, func(t *testing.T) {
			r, _ := startCrowded(t, cache.Options{}, c.cached)
			r.server.Hold("configmaps")
			r.must(r.client.Create(t.Context(), cm("a", "new")))
			r.want(r.cost(func() { r.want(r.list(c.limit)[0], "a/new") }), c.cost)
		})
	}
}

// Others may have created a deleted object again, so the store cannot tell. A List asks for each one, unless one request is cheaper.
func TestRequestsAfterDeletions(t *testing.T) {
	for _, c := range []struct {
		deleted, requests int
		limit             client.Limit
	}{{8, 8, 0}, {9, 1, 0}, {9, 9, 1}} {
		within(t, func(t *testing.T) {
			r, tr := startCrowded(t, cache.Options{}, 12)
			for n := range c.deleted {
				r.must(r.client.Delete(t.Context(), cm("a", fmt.Sprint("unrelated", n))))
				r.server.Put(configMap("a", fmt.Sprint("unrelated", n)))
			}
			synctest.Wait()
			r.server.Refuse("configmaps", errOutOfOrder)
			r.wantErrors("out of order", r.client.List(t.Context(), &corev1.ConfigMapList{}, c.limit))
			r.want(r.server.Count("LIST"), 1)
			r.server.Refuse("configmaps", nil)
			tr.requests.Store(0)
			r.want(r.list(c.limit)[0], "a/unrelated0")
			r.want(tr.requests.Load(), c.requests)
			r.server.Hold("configmaps")
			r.must(r.client.Create(t.Context(), cm("b", "new")))
			r.wantList("[b/new]", "100ms; b", client.InNamespace("b")) // the watch does not count as late
		})
	}
}

func TestLiveListsAreLimitedButGetsAreNot(t *testing.T) {
	within(t, func(t *testing.T) {
		r := startWithoutEvents(t, cache.Options{}, configMap("a", "m"))
		writeAndRead := func(n int, read func()) time.Duration {
			began := time.Now()
			for range n {
				r.must(r.client.Patch(t.Context(), cm("a", "m"), merge(fmt.Sprintf(`{"data":{"n":"%d"}}`, r.server.Version()))))
				read()
			}
			return time.Since(began)
		}
		get, list := func() { r.get("a", "m") }, func() { r.list() }
		r.want(writeAndRead(10, get), "100ms")
		r.want(writeAndRead(166, list), "0s") // each costs 6 of 1,000 objects
		r.want(writeAndRead(10, get), "0s")
		r.want(writeAndRead(2, list), "70ms")
	})
}

func TestTimeoutOfAReadNamesTheOwnWrite(t *testing.T) {
	for _, limit := range []time.Duration{time.Millisecond, time.Second} {
		within(t, func(t *testing.T) {
			r, tr := startCrowded(t, cache.Options{}, 12)
			r.server.Hold("configmaps")
			r.must(r.client.Create(t.Context(), cm("a", "new")))
			err := r.client.List(r.timeout(limit), &corev1.ConfigMapList{}, client.Limit(1))
			r.wantErrors("DisableReadYourWritesConsistency", err)
			r.want(fmt.Sprint(apierrors.IsTimeout(err), errors.Is(err, context.DeadlineExceeded), tr.requests.Load()), "true true 0")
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
			r.want(strings.Count(log(), "does not bring the program's own writes"), want)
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
		r.want(cache.UnconfirmedWrites(r.cache), 3)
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

func TestDeleteAllOfReachesEveryNamespace(t *testing.T) {
	within(t, func(t *testing.T) {
		r := startWithoutEvents(t, inAAndB, threeMaps...)
		r.loseNextAnswer(true)
		r.wantErrors("lost", r.client.DeleteAllOf(t.Context(), cm("", "")))
		r.want(r.cost(func() { r.want(r.get("a", "") == nil && r.get("", "m1") == nil, true) }), "0s") // no object has such a key
		r.wantList("[]", "0s; a; b")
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
		r.want(ns.DeletionTimestamp != nil, true)
	})
}

func TestDeleteAllOfShowsObjectsThatStay(t *testing.T) {
	for _, terminating := range []bool{false, true} {
		for late, cost := range map[bool]string{false: "0s", true: "100ms; a !x metadata.name=m; * !x"} {
			within(t, func(t *testing.T) {
				r := startWithoutEvents(t, cache.Options{DefaultLabelSelector: selector("!x")})
				finalizers := map[string]any{"finalizers": []any{"a/b"}}
				r.server.Put(configMap("a", "m", finalizers))
				if terminating {
					r.must(r.live.Delete(t.Context(), cm("a", "m")))
				}
				r.server.Put(configMap("a", "hidden", labelled("x", "1"), finalizers))
				r.must(r.client.DeleteAllOf(t.Context(), cm("", ""), client.InNamespace("a")))
				if !late {
					r.server.Release("configmaps")
				}
				r.wantList("[a/m]", cost)
				r.want(r.get("a", "m").DeletionTimestamp != nil, true)
			})
		}
	}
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

func TestFailedDeleteAllOfByALabelThatTheTransformRemoves(t *testing.T) {
	within(t, func(t *testing.T) {
		r := startWithoutEvents(t, cache.Options{DefaultTransform: dataAsLabels}, threeMaps...)
		r.server.Intercept(func(*servertest.Request, serveFunc) (*http.Response, error) {
			r.server.Intercept(nil)
			r.server.Remove("configmaps", "a", "m1")
			return nil, errOutOfOrder
		})
		r.wantErrors("out of order", r.client.DeleteAllOf(t.Context(), cm("", ""), client.InNamespace("a"), client.HasLabels{"x"}))
		r.want(r.list(), "[a/m2 b/m3]")
	})
}

func TestBookmarkSavesTheLiveRead(t *testing.T) {
	within(t, func(t *testing.T) {
		r := start(t, cache.Options{DefaultFieldSelector: fields.OneTermEqualSelector("data.node", "n1")})
		r.list()
		r.must(r.client.Create(t.Context(), cm("a", "m"))) // the cache cannot tell whether the server selects it
		time.AfterFunc(time.Millisecond, func() { r.server.Bookmark("configmaps") })
		r.want(r.cost(func() { r.want(r.get("a", "m") == nil, true) }), "100ms")
	})
}

func TestListAsksForSingleObjectsForFiveSecondsAtMost(t *testing.T) {
	within(t, func(t *testing.T) {
		r, _ := startCrowded(t, cache.Options{}, 8)
		r.server.Hold("configmaps")
		r.must(r.client.DeleteAllOf(t.Context(), cm("", ""), client.InNamespace("a")))
		r.server.Intercept(func(_ *servertest.Request, serve serveFunc) (*http.Response, error) {
			time.Sleep(2 * time.Second)
			return serve()
		})
		r.want(r.list(), "[]")
		r.want(r.server.Count("LIST"), 4) // three objects, then all
	})
}

func TestListsAskForTheVersionOnceASecondAtMost(t *testing.T) {
	within(t, func(t *testing.T) {
		r, _ := startCrowded(t, cache.Options{}, 12)
		r.loseNextAnswer(false)
		r.wantErrors("lost", r.client.DeleteAllOf(t.Context(), cm("", ""), client.InNamespace("a")))
		r.server.Refuse("configmaps", servertest.Failure(403, metav1.StatusReasonForbidden, "no"))
		for range 15 {
			r.wantErrors("own write", r.client.List(r.timeout(100*time.Millisecond), &corev1.ConfigMapList{}, client.Limit(1)))
		}
		r.want(r.server.Count("LIST"), 2)
	})
}
