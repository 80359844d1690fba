// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache_test

import (
	"bytes"
	"encoding/json"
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

	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/client/servertest"
	"github.com/wherry-dev/wherry/internal/expect"
)

// If etcd is restored from a backup, resourceVersions go back, and a resumed watch stays silent.
// The cache must notice that and list again, but must not raise false alarms. In these tests, a
// second in-memory server plays the backup. The clock is fake.

var podKind = corev1.SchemeGroupVersion.WithKind("Pod")

// redirectTo sends all later requests to backup, and leaves open watches alone. As on a real
// server, a watch from a future resourceVersion is accepted and stays silent.
func (r *rig) redirectTo(backup *servertest.Server) {
	r.server.Intercept(func(req *servertest.Request, _ serveFunc) (*http.Response, error) {
		requested, _ := strconv.ParseInt(req.Query.Get("resourceVersion"), 10, 64) // 0 if absent
		if requested > backup.Version() {
			return scriptedWatch(time.Hour, internalErrorEvent), nil
		}
		req.HTTP.Body = io.NopCloser(bytes.NewReader(req.Body))
		return backup.RoundTrip(req.HTTP)
	})
}

// restoreFrom sends all later requests to backup, and ends the open watches.
func (r *rig) restoreFrom(backup *servertest.Server) {
	r.redirectTo(backup)
	r.server.Cut("configmaps")
	r.server.Cut("pods")
}

// After a restore, all kinds drop the lost objects, whether or not the client writes.
func TestServerRestoredFromBackup(t *testing.T) {
	scenarios := map[string]func(r *rig, backup *servertest.Server){
		"create and read": func(r *rig, backup *servertest.Server) {
			r.restoreFrom(backup)
			r.mustCreate(cm("a", "new"))
			for range 2 {
				r.wantFound("a", "new")
				r.wantListed([]string{"a/kept", "a/new"})
			}
			r.mustDelete(cm("a", "new"))
		},
		"patch": func(r *rig, backup *servertest.Server) {
			r.restoreFrom(backup)
			r.mustPatch(cm("a", "kept"), `{"data":{"n":"1"}}`)
		},
		"no write": (*rig).restoreFrom,
		"no write, after refused connections": func(r *rig, backup *servertest.Server) {
			r.server.Refuse("configmaps", &net.OpError{Op: "dial", Err: syscall.ECONNREFUSED})
			r.server.Cut("configmaps")
			time.Sleep(time.Second / 2)
			r.restoreFrom(backup)
		},
	}
	for name, restore := range scenarios {
		t.Run(name, func(t *testing.T) {
			runWithAndWithout(t, "streaming lists", func(t *testing.T, streaming bool) {
				checkRecoveryFromRestore(t, restore, streaming)
			})
		})
	}
}

// checkRecoveryFromRestore runs a scenario whose backup has the ConfigMap a/kept, but lacks the
// ConfigMap and the Pod a/lost.
func checkRecoveryFromRestore(t *testing.T, restore func(*rig, *servertest.Server), streaming bool) {
	readLog := logged()
	backup := servertest.New()
	backup.Put(configMap("a", "kept"))
	if !streaming {
		backup.RefuseInitialEvents()
	}

	r := start(t, cache.Options{}, configMap("a", "kept"))
	for range 20 { // takes the resourceVersion well beyond the backup's
		r.server.Put(configMap("a", "lost"))
	}
	r.server.Put(object(podKind, "a", "lost"))
	podEvents := r.recordEvents(&corev1.Pod{})
	r.wantListed([]string{"a/kept", "a/lost"})
	time.Sleep(5 * time.Second)

	restore(r, backup)
	time.Sleep(20 * time.Second)
	backup.Put(configMap("a", "later")) // arrives only if the watch works again

	// "missed the deletion" stands for a delete event with a DeletedFinalStateUnknown.
	r.wantEvents(podEvents, "initial lost", "missed the deletion of lost")
	r.wantNoRequestsDuring(func() { r.wantListed([]string{"a/kept", "a/later"}) })
	expect.Equal(t, "log entries, one per kind", strings.Count(readLog(), "restored from a backup"), 2)
}

// A write that changes nothing returns an old resourceVersion, which is no sign of a restore.
func TestUnchangedObjectIsNoRestore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := start(t, cache.Options{DefaultLabelSelector: selector("x=1")},
			configMap("a", "selected", labelled("x", "1")),
			configMap("a", "unselected"),
			configMap("b", "newest"))
		r.fillCache()

		r.mustPatch(cm("a", "selected"), `{}`)
		r.mustPatch(cm("a", "unselected"), `{}`)

		r.wantNoRequestsDuring(func() {
			r.wantListed([]string{"a/selected"})
			time.Sleep(time.Minute)
		})
	})
}

// Some aggregated API servers give a list the version of its newest item, so a deletion lowers it.
func TestListVersionOfNewestItemIsNoRestore(t *testing.T) {
	runWithAndWithout(t, "a version in empty lists", func(t *testing.T, versionIfEmpty bool) {
		readLog := logged()
		r := start(t, cache.Options{}, configMap("a", "old"))
		oldVersion := r.server.Object("configmaps", "a", "old").GetResourceVersion()
		r.server.Intercept(func(req *servertest.Request, serve serveFunc) (*http.Response, error) {
			resp, err := serve()
			if req.Verb != servertest.List || err != nil {
				return resp, err
			}
			var list corev1.ConfigMapList
			if err := json.NewDecoder(resp.Body).Decode(&list); err != nil {
				return nil, err
			}
			list.ResourceVersion = ""
			if len(list.Items) > 0 || versionIfEmpty {
				list.ResourceVersion = oldVersion
			}
			return servertest.Reply(http.StatusOK, &list), nil
		})
		r.fillCache()

		for range 3 {
			r.mustCreate(cm("a", "new"))
			r.mustDelete(cm("a", "new"))
			r.wantListed([]string{"a/old"})
			time.Sleep(15 * time.Second) // the cache asks for the version within 10 s of a deletion
		}

		expect.Equal(t, "log", readLog(), "")
		expect.Equal(t, "full lists, including the first", r.gauge("relists_total"), 1)
		expect.Equal(t, "unconfirmed writes", r.gauge("unconfirmed_writes"), 0)
	})
}

// The cache learns the server's resourceVersion from a list. That request must name one object, or
// a server without a watch cache would scan etcd until the page is full.
func TestRequestForTheVersionNamesOneObject(t *testing.T) {
	type testCase struct {
		opts                    cache.Options
		wantNamespace, wantName string
	}
	tests := map[string]testCase{
		"label selector": {
			opts:          cache.Options{DefaultLabelSelector: selector("x=1")},
			wantNamespace: "default", wantName: "wherry-version-probe",
		},
		"one namespace": {
			opts:          cache.Options{DefaultNamespaces: namespaceSet("a")},
			wantNamespace: "a", wantName: "wherry-version-probe",
		},
		"one name": {
			opts:          cache.Options{DefaultFieldSelector: nameSelector("m1")},
			wantNamespace: "default", wantName: "m1",
		},
	}
	runCases(t, tests, func(t *testing.T, tc testCase) {
		r := start(t, tc.opts,
			configMap("a", "m1", labelled("x", "1")), configMap("a", "m2"), configMap("b", "m3"))
		r.fillCache()

		r.mustDelete(cm("a", "m1"))
		r.server.Forget()
		time.Sleep(15 * time.Second) // the cache asks for the version within 10 s of a deletion

		requests := r.server.Requests()
		if len(requests) != 1 {
			t.Fatalf("got the requests %v, want one", requests)
		}
		expect.Equal(t, "namespace", requests[0].Namespace, tc.wantNamespace)
		expect.Equal(t, "selector", requests[0].Query.Get("fieldSelector"), "metadata.name="+tc.wantName)
		expect.Equal(t, "unconfirmed writes", r.gauge("unconfirmed_writes"), 0)
	})
}

// If no watch breaks, the only sign of a restore is a response with a resourceVersion that the
// cache has already passed. Other kinds must then be listed again too.
func TestOldVersionInAnAnswerRevealsARestore(t *testing.T) {
	writes := map[string]func(*rig){
		"patch":                       func(r *rig) { r.mustPatch(cm("a", "m1"), `{"data":{"k":"v"}}`) },
		"create an unselected object": func(r *rig) { r.mustCreate(cm("a", "not-selected")) },
	}
	runCases(t, writes, func(t *testing.T, write func(*rig)) {
		selected := labelled("x", "1")
		backup := servertest.New()
		backup.Put(configMap("a", "m1", selected))
		r := start(t, cache.Options{DefaultLabelSelector: selector("x")},
			configMap("a", "m1", selected), configMap("a", "m2"), configMap("b", "m3"),
			configMap("a", "lost", selected), object(podKind, "a", "lost", selected))
		podEvents := r.recordEvents(&corev1.Pod{})
		r.wantListed([]string{"a/lost", "a/m1"})
		time.Sleep(2 * time.Second)

		r.redirectTo(backup)
		write(r)
		synctest.Wait()

		r.wantMissing("a", "lost") // even before the informer has listed again
		time.Sleep(5 * time.Second)
		r.wantEvents(podEvents, "initial lost", "missed the deletion of lost")
	})
}

// After an interrupted watch, the cache asks for the resourceVersion to rule out a restore. It
// retries every ten seconds, unless the request is forbidden.
func TestQuestionForTheVersionIsRepeatedUnlessRefused(t *testing.T) {
	type testCase struct {
		status    int
		wantLists []string
	}
	tests := map[string]testCase{
		"server error": {
			status:    http.StatusInternalServerError,
			wantLists: []string{versionProbe, versionProbe, versionProbe},
		},
		"forbidden": {status: http.StatusForbidden, wantLists: []string{versionProbe}},
	}
	runCases(t, tests, func(t *testing.T, tc testCase) {
		r := startStandby(t)
		time.Sleep(2 * time.Second)
		r.failRequests(servertest.List, servertest.Failure(tc.status, "", "list failed"))

		got := r.costOf(func() {
			r.server.Cut("configmaps")
			time.Sleep(25 * time.Second)
		})

		expect.Equal(t, "cost", got, cost{Wait: 25 * time.Second, Lists: tc.wantLists})
	})
}
