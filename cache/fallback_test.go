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
	"testing/synctest"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/fields"

	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/log"
	"github.com/wherry-dev/wherry/client/servertest"
	"github.com/wherry-dev/wherry/internal/expect"
)

// If the event of a client's own write is late, a cached read falls back to a live read: a request
// to the API server. These tests check, on a fake clock, that live reads are rare and small.
//
// startWithUnrelatedObjects fills a cache with the ConfigMaps a/unrelated0, a/unrelated1 and so on,
// whose label and indexed field "node" are "elsewhere". The returned traffic counts live reads.
// server.Hold pauses the watch.

func TestListIgnoresWritesThatItCannotSelect(t *testing.T) {
	options := map[string]cache.Options{
		"default":   {},
		"transform": {DefaultTransform: identityTransform},
		"packed":    {DefaultPacked: new(true)},
	}
	runCases(t, options, func(t *testing.T, opts cache.Options) {
		r, traffic := startWithUnrelatedObjects(t, opts, 200)
		r.server.Hold("configmaps")
		r.mustCreate(configMapOnNode("new", "n1"))
		r.mustDelete(cm("a", "unrelated0"))
		began := time.Now()

		r.wantListed(nil, client.MatchingLabels{"node": "n2"})
		r.wantListed(nil, client.MatchingFields{"node": "n2"})
		r.wantListed([]string{"a/unrelated1"}, client.MatchingFields{"metadata.name": "unrelated1"})

		expect.Equal(t, "live reads", traffic.requests.Load(), 0)
		expect.Equal(t, "wait", time.Since(began), 0)
	})
}

// If the server can apply a List's selector, the cache asks once and reuses the response. Otherwise
// it prefers waiting for the event to downloading all objects.
func TestLiveReadsAreNarrow(t *testing.T) {
	const lag = 3 * time.Second
	type testCase struct {
		option    client.ListOption
		wantReads int64
		wantWait  time.Duration
	}
	tests := map[string]testCase{
		"label": {option: client.MatchingLabels{"node": "n1"}, wantReads: 1, wantWait: eventWait},
		"name":  {option: client.MatchingFields{"metadata.name": "new"}, wantReads: 1, wantWait: eventWait},
		"index": {option: client.MatchingFields{"node": "n1"}, wantReads: 0, wantWait: lag},
		"limit": {option: client.Limit(1), wantReads: 0, wantWait: lag},
	}
	runCases(t, tests, func(t *testing.T, tc testCase) {
		opts := cache.Options{DefaultLabelSelector: selector("node")}
		r, traffic := startWithUnrelatedObjects(t, opts, 200)
		traffic.delayEvents(lag)
		r.mustCreate(configMapOnNode("new", "n1"))
		began := time.Now()

		for range 10 {
			r.wantListed([]string{"a/new"}, tc.option)
		}

		expect.Equal(t, "live reads", traffic.requests.Load(), tc.wantReads)
		expect.Equal(t, "transferred objects, one per read", traffic.objects.Load(), tc.wantReads)
		expect.Equal(t, "wait", time.Since(began), tc.wantWait)
	})
}

// A term with != must not narrow a live read to the very object or namespace that it excludes.
func TestNegatedFieldsShowOwnWrites(t *testing.T) {
	type testCase struct {
		selector string
		want     []string
	}
	tests := map[string]testCase{
		"name":      {selector: "metadata.name!=unrelated0", want: []string{"a/new"}},
		"namespace": {selector: "metadata.namespace!=b", want: []string{"a/new", "a/unrelated0"}},
		"index":     {selector: "node!=elsewhere", want: []string{"a/new"}},
	}
	runCases(t, tests, func(t *testing.T, tc testCase) {
		r, _ := startWithUnrelatedObjects(t, cache.Options{}, 1)
		r.server.Hold("configmaps")

		r.mustCreate(configMapOnNode("new", "n1"))

		negated := fields.ParseSelectorOrDie(tc.selector)
		r.wantListed(tc.want, client.MatchingFieldsSelector{Selector: negated})
	})
}

// With a healthy watch, a write that brings no event costs one small request at most.
func TestWritesWithoutEvents(t *testing.T) {
	const existing = 200
	deleteAllOnNode := func(node string) func(*rig) {
		return func(r *rig) {
			r.must(r.tryDeleteAllOf(client.InNamespace("a"), client.MatchingLabels{"node": node}))
		}
	}
	type testCase struct {
		write      func(*rig)
		wantListed int
		wantReads  int64
	}
	tests := map[string]testCase{
		"DeleteAllOf of nothing":    {write: deleteAllOnNode("none"), wantListed: existing},
		"DeleteAllOf of everything": {write: deleteAllOnNode("elsewhere"), wantListed: 0},
		"outside the field selector": {
			write:      func(r *rig) { r.mustCreate(configMapOnNode("new", "n1")) },
			wantListed: existing,
		},
		"without the selected field": {
			write:      func(r *rig) { r.mustCreate(cm("a", "new")) },
			wantListed: existing,
			wantReads:  1, // only the server knows how it treats a missing field
		},
	}
	runCases(t, tests, func(t *testing.T, tc testCase) {
		opts := cache.Options{DefaultFieldSelector: fields.OneTermEqualSelector("data.node", "elsewhere")}
		r, traffic := startWithUnrelatedObjects(t, opts, existing)

		tc.write(r)

		for range 10 {
			expect.Equal(t, "listed objects", len(r.list()), tc.wantListed)
			r.wantListed(nil, client.MatchingFields{"node": "n1"})
			r.wantMissing("a", "new")
		}
		expect.Equal(t, "transferred objects", traffic.objects.Load(), 0)
		expect.Equal(t, "live reads", traffic.requests.Load(), tc.wantReads)
	})
}

// Without the response, the cache does not know the generated name. It asks by the object's labels.
func TestLostAnswerToCreateWithGeneratedName(t *testing.T) {
	byLabel := client.MatchingLabels{"node": "n1"}
	byIndex := client.MatchingFields{"node": "n1"}
	type testCase struct {
		created    bool
		option     client.ListOption
		wantListed int
	}
	tests := map[string]testCase{
		"created, by label":     {created: true, option: byLabel, wantListed: 1},
		"created, by index":     {created: true, option: byIndex, wantListed: 1},
		"not created, by label": {created: false, option: byLabel, wantListed: 0},
		"not created, by index": {created: false, option: byIndex, wantListed: 0},
	}
	runCases(t, tests, func(t *testing.T, tc testCase) {
		r, traffic := startWithUnrelatedObjects(t, cache.Options{}, 200)
		traffic.delayEvents(time.Second)
		r.advanceServerVersion() // so that comparing versions cannot prove the cache up to date
		obj := configMapOnNode("", "n1")
		obj.GenerateName = "new-"
		r.loseNextAnswer(tc.created)
		r.wantFailure(r.client.Create(t.Context(), obj))
		r.server.Intercept(traffic.intercept) // resume counting

		r.wantFound("a", "unrelated0")
		listed := r.list(tc.option, client.InNamespace("a"))

		expect.Equal(t, "listed objects", len(listed), tc.wantListed)
		expect.Equal(t, "live reads", traffic.requests.Load(), 1)
		wantBelow(t, "transferred objects", traffic.objects.Load(), 2)
	})
}

// If the watch hangs, concurrent Lists by a field index share one download of all objects. A rate
// limit delays the next download.
func TestDownloadIsTheLastResort(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const (
			workerCount = 10
			downloaded  = 1200             // objects, including the first one of each worker
			pages       = 3                // of up to 500 objects
			pause       = 12 * time.Second // at 100 objects per second
		)
		readLog := logged()
		r, traffic := startWithUnrelatedObjects(t, cache.Options{}, downloaded-workerCount)
		r.server.Hold("configmaps")
		createAndListConcurrently := func(round int) {
			var workers sync.WaitGroup
			for i := range workerCount {
				workers.Go(func() {
					ownNode := fmt.Sprint("n", i)
					r.mustCreate(configMapOnNode(fmt.Sprint("new", round, "-", i), ownNode))
					listed := r.list(client.MatchingFields{"node": ownNode})
					expect.Equal(t, "objects on "+ownNode, len(listed), round)
				})
			}
			workers.Wait()
		}
		began := time.Now()

		createAndListConcurrently(1)
		expect.Equal(t, "requests after one round", traffic.requests.Load(), pages)
		expect.Equal(t, "time after one round", time.Since(began), downloadWait)

		createAndListConcurrently(2)
		expect.Equal(t, "requests after two rounds", traffic.requests.Load(), 2*pages)
		expect.Equal(t, "time after two rounds", time.Since(began), downloadWait+pause)

		time.Sleep(5 * time.Minute)
		expect.Equal(t, "warnings", strings.Count(readLog(), "has not observed recent writes"), 1)
		r.wantAllConfirmed()
	})
}

// If a live read hangs or fails, the Get still succeeds as soon as the event arrives. Without the
// event, it fails in time and says why.
func TestLiveReadThatFails(t *testing.T) {
	const requestTimeout = 30 * time.Second
	const waitAfterFailure = 2 * time.Second
	type testCase struct {
		hangs    bool
		lag      time.Duration
		wantWait time.Duration
		wantErr  bool
	}
	tests := map[string]testCase{
		"hangs": {hangs: true, lag: 3 * time.Second, wantWait: 3 * time.Second},
		"fails": {lag: time.Second, wantWait: time.Second},
		"hangs, and no event": {
			hangs: true, lag: time.Hour,
			wantWait: eventWait + requestTimeout + waitAfterFailure, wantErr: true,
		},
		"fails, and no event": {lag: time.Hour, wantWait: eventWait + waitAfterFailure, wantErr: true},
	}
	runCases(t, tests, func(t *testing.T, tc testCase) {
		r, traffic := startWithUnrelatedObjects(t, cache.Options{}, 0)
		traffic.delayEvents(tc.lag)
		r.mustCreate(cm("a", "new"))
		r.server.Intercept(func(req *servertest.Request, _ serveFunc) (*http.Response, error) {
			if tc.hangs {
				select {
				case <-req.HTTP.Context().Done():
					return nil, req.HTTP.Context().Err()
				case <-time.After(3 * time.Minute):
				}
			}
			return nil, apierrors.NewServiceUnavailable("busy")
		})
		began := time.Now()

		err := r.tryGet("a", "new")

		expect.Equal(t, "wait", time.Since(began), tc.wantWait)
		if tc.wantErr {
			r.wantErrors("write by this client", err)
			expect.Equal(t, "IsTimeout of "+err.Error(), apierrors.IsTimeout(err), tc.hangs)
		} else {
			r.must(err)
		}
	})
}

// client-go logs an error if a request is cancelled while its response is read. That is normal for
// a live read, which the cache cancels when the event arrives first.
func TestOvertakenLiveReadIsNotLogged(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, traffic := startWithUnrelatedObjects(t, cache.Options{}, 0)
		traffic.delayEvents(time.Second)
		r.mustCreate(cm("a", "new"))
		r.server.Intercept(func(req *servertest.Request, _ serveFunc) (*http.Response, error) {
			<-req.HTTP.Context().Done()
			resp := servertest.Reply(http.StatusOK, nil)
			resp.Body = io.NopCloser(iotest.ErrReader(req.HTTP.Context().Err()))
			return resp, nil
		})
		readLog := logged()
		ctx := log.IntoContext(t.Context(), log.Log)

		r.must(r.client.Get(ctx, key("a", "new"), &corev1.ConfigMap{}))

		expect.Equal(t, "log", readLog(), "")
	})
}
