// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache_test

import (
	"bytes"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/servertest"
	"github.com/wherry-dev/wherry/internal/expect"
)

// Cached reads must show the client's own writes even if the watch is late. These tests check that
// for concurrent workers, paged Lists and unusual servers. They use a fake clock.

// Concurrent Lists may share a response from the server, but not one from before their write.
func TestWorkersListWhatTheyCreated(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, traffic := startWithUnrelatedObjects(t, cache.Options{}, 0)
		traffic.delayEvents(300 * time.Millisecond)

		var workers sync.WaitGroup
		for worker := range 4 {
			pause := time.Duration(7+13*worker) * time.Millisecond // differs, to vary the interleaving
			workers.Go(func() {
				for i := range 40 {
					time.Sleep(pause)
					name := fmt.Sprint("m", worker, "-", i)

					r.mustCreate(cm("a", name))

					if got := r.list(); !slices.Contains(got, "a/"+name) {
						t.Errorf("List() = %v, want it to contain a/%s", got, name)
					}
				}
			})
		}
		workers.Wait()
	})
}

// A page reflects the writes that were made since the previous page.
func TestLaterPagesShowOwnWrites(t *testing.T) {
	lags := map[string]time.Duration{"prompt": 0, "late": time.Second, "hanging": time.Hour}
	runCases(t, lags, func(t *testing.T, lag time.Duration) {
		r, traffic := startWithUnrelatedObjects(t, cache.Options{}, 6) // labelled node=elsewhere
		traffic.delayEvents(lag)
		var page corev1.ConfigMapList
		nextPage := func() []string {
			r.must(r.client.List(t.Context(), &page,
				client.MatchingLabels{"node": "elsewhere"}, client.Limit(2), client.Continue(page.Continue)))
			return keysOf(t, &page)
		}
		expect.Equal(t, "first page", nextPage(), []string{"a/unrelated0", "a/unrelated1"})
		expect.Equal(t, "second page", nextPage(), []string{"a/unrelated2", "a/unrelated3"})

		// These names sort right after the second page.
		r.mustCreate(configMapOnNode("unrelated3a", "elsewhere"))
		r.mustCreate(configMapOnNode("unrelated3b", "not-selected"))
		r.mustDelete(cm("a", "unrelated4"))

		expect.Equal(t, "last page", nextPage(), []string{"a/unrelated3a", "a/unrelated5"})
		expect.Equal(t, "continue token", page.Continue, "")
	})
}

// prefixResourceVersions is a server hook that turns the resourceVersion "12" into "v12".
func prefixResourceVersions(req *servertest.Request, serve serveFunc) (*http.Response, error) {
	req.Query.Set("resourceVersion", strings.TrimPrefix(req.Query.Get("resourceVersion"), "v"))
	resp, err := serve()
	if err != nil {
		return resp, err
	}
	resp.Body = relayLines(req.HTTP.Context(), resp.Body, func(line []byte) ([]byte, time.Duration) {
		return bytes.ReplaceAll(line, []byte(`"resourceVersion":"`), []byte(`"resourceVersion":"v`)), 0
	})
	return resp, nil
}

// An aggregated API server may use resourceVersions that the cache cannot put in order.
func TestVersionsThatAreNotNumbers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := start(t, cache.Options{}, configMap("a", "m", data("n", "0")), configMap("a", "goes"))
		r.server.Intercept(prefixResourceVersions)
		r.fillCache()
		readValue := func() string { return r.get("a", "m").Data["n"] }

		// While the watch is paused, the client's writes stay visible for minutes.
		r.server.Hold("configmaps")
		r.mustPatch(cm("a", "m"), `{"data":{"n":"1"}}`)
		r.mustDelete(cm("a", "goes"))
		for range 3 {
			expect.Equal(t, "value before the event", readValue(), "1")
			r.wantListed([]string{"a/m"})
			time.Sleep(time.Minute)
		}

		// After the events, reads no longer ask the server.
		r.server.Release("configmaps")
		synctest.Wait()
		r.server.Forget()
		expect.Equal(t, "value after the event", readValue(), "1")
		r.wantListed([]string{"a/m"})
		expect.Equal(t, "lists after the event", r.server.Count("LIST"), 0)

		// The remembered writes do not hide a later one, and expire at the age of five minutes.
		r.server.Put(configMap("a", "m", data("n", "2")))
		synctest.Wait()
		expect.Equal(t, "value after another client's write", readValue(), "2")
		time.Sleep(3 * time.Minute)
		expect.Equal(t, "unconfirmed writes", r.gauge("unconfirmed_writes"), 0)

		// With a healthy watch, the event alone confirms a write.
		r.server.Forget()
		r.mustPatch(cm("a", "m"), `{"data":{"n":"3"}}`)
		expect.Equal(t, "value with a healthy watch", readValue(), "3")
		expect.Equal(t, "lists with a healthy watch", r.server.Count("LIST"), 0)
	})
}
