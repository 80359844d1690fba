// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache_test

import (
	"bytes"
	"context"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/apiutil"
	"github.com/wherry-dev/wherry/client/servertest"
)

// TestSimulatedWorkers lets several workers share a cached client. Each alternates random writes
// and reads, while requests take time and the watch is late. A model records every state that the
// objects have on the server. These rules must always hold:
//
//   - No read shows a state from before a write of the client that had already returned.
//   - An object that the client has written never goes back to a state older than one already read.
//   - A List shows all objects as they were at one moment.
//   - The cache sends few and small requests to achieve this.
//
// A failure prints its history and its seed. Repeat it with -run TestSimulatedWorkers -seed N.
func TestSimulatedWorkers(t *testing.T) {
	first, last := uint64(1), seedsToRun()/8
	if *seed != 0 {
		first, last = *seed, *seed
	}
	for n := first; n <= last && !t.Failed(); n++ {
		synctest.Test(t, func(t *testing.T) { newWorkerSimulation(t, n).run() })
	}
}

const (
	stepsPerWorker = 10
	roundTripTime  = 20 * time.Millisecond
)

// workerKeys has one ConfigMap for each worker. Their label "l" is 0, 1 or 2.
var workerKeys = []string{"a/x", "a/y", "a/z", "b/x"}

// workerSimulation is the run of one seed.
type workerSimulation struct {
	*rig
	seed      uint64
	traffic   traffic
	lag       time.Duration // of watch events
	disturbed bool          // responses get lost, another client writes, and workers share objects

	mu      sync.Mutex
	model   *model
	history []string
	// mayDownload allows the cache to list all objects. It is set if the watch is very late, or if
	// the response to a DeleteAllOf was lost.
	mayDownload bool
}

// workerCall describes one call of the client. It reaches intercept through the context.
type workerCall struct {
	timeToServer time.Duration // the first part of roundTripTime
	isGet        bool
	loseResponse bool
	changed      map[string]int // for each changed key, the index of its new state in the model
}

type workerCallKey struct{}

func newWorkerSimulation(t *testing.T, seed uint64) *workerSimulation {
	random := rand.New(rand.NewPCG(seed, 0))
	selectors := []labels.Selector{labels.Everything(), selector("l!=2")}
	cacheSelector := selectors[random.IntN(len(selectors))]
	packed := random.IntN(4) == 0
	disturbed := random.IntN(3) > 0
	lagsInMilliseconds := []time.Duration{0, 30, 300, 300, 1000, 8000}
	lag := lagsInMilliseconds[random.IntN(len(lagsInMilliseconds))] * time.Millisecond

	s := &workerSimulation{
		rig:         prepare(t, cache.Options{DefaultLabelSelector: cacheSelector, DefaultPacked: &packed}),
		seed:        seed,
		lag:         lag,
		disturbed:   disturbed,
		mayDownload: lag > downloadWait,
	}
	for i := range 12 { // no read selects these, so they reveal a download of all objects
		s.server.Put(configMap("c", fmt.Sprint("unrelated", i)))
	}
	s.model = newModel(s.server, cacheSelector)
	for _, key := range workerKeys {
		s.model.history[key] = []stateChange{{}} // the zero state means "does not exist"
	}

	s.server.Intercept(s.intercept)
	s.addIndex("l", func(obj client.Object) []string { return []string{obj.GetLabels()["l"]} })
	s.start()
	s.traffic.delayEvents(lag)
	return s
}

func (s *workerSimulation) run() {
	var workers sync.WaitGroup
	for worker := range workerKeys {
		workers.Go(func() { s.runWorker(worker) })
	}
	workers.Wait()

	s.checkTraffic()
	s.traffic.delayEvents(0)
	if s.Failed() {
		s.Logf("-seed %d, with events %v late:\n%s", s.seed, s.lag, strings.Join(s.history, "\n"))
	}
	s.wantAllConfirmed()
}

func (s *workerSimulation) runWorker(worker int) {
	random := rand.New(rand.NewPCG(s.seed, uint64(worker+1)))
	for range stepsPerWorker {
		key := workerKeys[worker]
		if s.disturbed {
			key = workerKeys[random.IntN(len(workerKeys))]
		}
		time.Sleep(time.Duration(random.Int64N(int64(100 * time.Millisecond))))
		s.randomWrite(random, key)
		s.checkRandomRead(random, key)
	}
}

// checkTraffic allows one small list request for each write and read, and none in a healthy run.
func (s *workerSimulation) checkTraffic() {
	maxRequests := int64(2 * len(workerKeys) * stepsPerWorker)
	if s.lag < eventWait && !s.disturbed {
		maxRequests = 0
	}
	if got := s.traffic.requests.Load(); got > maxRequests {
		s.Errorf("the cache sent %d list requests, want at most %d", got, maxRequests)
	}
	maxBytes := 1000 * maxRequests
	if got := s.traffic.bytes.Load(); got > maxBytes && !s.mayDownload {
		s.Errorf("the cache listed %d bytes, want at most %d", got, maxBytes)
	}
}

func (s *workerSimulation) newCall(random *rand.Rand) (context.Context, *workerCall) {
	call := &workerCall{
		timeToServer: time.Duration(random.Int64N(int64(roundTripTime))),
		changed:      map[string]int{},
	}
	return context.WithValue(s.Context(), workerCallKey{}, call), call
}

// intercept delays the requests of workers in both directions, and records their effects.
func (s *workerSimulation) intercept(req *servertest.Request, serve serveFunc) (*http.Response, error) {
	if req.Verb == servertest.Watch {
		return s.traffic.intercept(req, serve)
	}
	call, fromWorker := req.HTTP.Context().Value(workerCallKey{}).(*workerCall)
	if !fromWorker {
		return serve()
	}

	time.Sleep(call.timeToServer)
	defer time.Sleep(roundTripTime - call.timeToServer)
	s.mu.Lock()
	defer s.mu.Unlock()

	versionBefore := s.model.update()
	resp, err := s.traffic.intercept(req, serve)
	s.model.update()
	s.record("%s %s %s: %v, lost %v, now version %d",
		req, req.Query.Encode(), bytes.TrimSpace(req.Body), err, call.loseResponse, s.model.version)
	for key, states := range s.model.history {
		if latest := len(states) - 1; states[latest].since > versionBefore {
			call.changed[key] = latest
		}
	}

	if call.loseResponse {
		if isDeleteAllOf := req.Verb == http.MethodDelete && req.Name == ""; isDeleteAllOf {
			s.mayDownload = true
		}
		return nil, errBroken
	}
	if err == nil && req.Verb == servertest.List {
		s.checkListIsNarrow(call, resp)
	}
	return resp, err
}

// checkListIsNarrow checks that the cache has not asked for too much. The caller holds mu.
func (s *workerSimulation) checkListIsNarrow(call *workerCall, resp *http.Response) {
	if call.isGet && countObjects(resp) > 1 {
		s.Errorf("a Get has fetched %d objects, want at most one", countObjects(resp))
	}
	if !s.mayDownload && bytes.Contains(peekBody(resp), []byte("unrelated")) {
		s.Error("a read has downloaded unrelated objects")
	}
}

// record adds a line to the history. The caller holds mu.
func (s *workerSimulation) record(format string, args ...any) {
	s.history = append(s.history, time.Now().Format("04:05.000 ")+fmt.Sprintf(format, args...))
}

// randomWrite creates, patches or deletes an object. It ignores errors, because the model learns
// from the server what has really happened.
func (s *workerSimulation) randomWrite(random *rand.Rand, key string) {
	ctx, call := s.newCall(random)
	writer := s.client
	if s.disturbed {
		call.loseResponse = random.IntN(10) == 0
		if random.IntN(3) == 0 {
			writer = s.live // another client, which does not tell the cache
		}
	}
	namespace, name, _ := strings.Cut(key, "/")
	label := fmt.Sprint(random.IntN(3))
	obj := cm(namespace, name)
	obj.Labels = map[string]string{"l": label}

	exists := s.server.Object("configmaps", namespace, name) != nil
	switch choice := random.IntN(10); {
	case !exists:
		if choice < 3 {
			obj.Finalizers = []string{finalizer}
		}
		_ = writer.Create(ctx, obj)
	case choice < 6:
		target := newObject(allForms[choice%3], namespace, name) // typed, unstructured or metadata
		patch := fmt.Sprintf(`{"metadata":{"finalizers":null,"labels":{"l":%q}}}`, label)
		_ = writer.Patch(ctx, target, merge(patch))
	case choice < 9 || !s.disturbed:
		_ = writer.Delete(ctx, obj)
	default:
		_ = writer.DeleteAllOf(ctx, obj, client.InNamespace(namespace), client.MatchingLabels(obj.Labels))
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	if writer == s.client {
		s.record("an own write returns: %v", call.changed)
		s.model.writeReturned(call.changed)
	}
}

// readResult is what a read has selected and returned. An empty keyPrefix or label selects all.
type readResult struct {
	keyPrefix, label string
	returned         map[string]state
}

func (r readResult) selectsLabel(label string) bool { return r.label == "" || r.label == label }

// agreesWith reports whether the result would be correct if the object had the candidate state.
func (r readResult) agreesWith(key string, candidate state) bool {
	if strings.HasPrefix(key, r.keyPrefix) && r.selectsLabel(candidate.label) {
		return r.returned[key] == candidate
	}
	return r.returned[key] == state{}
}

// randomRead gets the written object, or lists by its namespace, by a label or by an index.
func (s *workerSimulation) randomRead(random *rand.Rand, writtenKey string) readResult {
	ctx, call := s.newCall(random)
	namespace, name, _ := strings.Cut(writtenKey, "/")
	label := fmt.Sprint(random.IntN(2))
	result := readResult{returned: map[string]state{}}

	var list corev1.ConfigMapList
	switch random.IntN(4) {
	case 0:
		result.keyPrefix = writtenKey
		call.isGet = true
		list.Items = make([]corev1.ConfigMap, 1)
		s.must(client.IgnoreNotFound(s.client.Get(ctx, key(namespace, name), &list.Items[0])))
	case 1:
		result.keyPrefix = namespace
		s.must(s.client.List(ctx, &list, client.InNamespace(namespace)))
	case 2:
		result.label = label
		s.must(s.client.List(ctx, &list, client.MatchingLabels{"l": label}))
	default:
		result.label = label
		s.must(s.client.List(ctx, &list, client.MatchingFields{"l": label}))
	}

	for _, obj := range list.Items {
		result.returned[obj.Namespace+"/"+obj.Name] = stateOf(&obj, "")
	}
	return result
}

// checkRandomRead makes a read, and compares it with the states that were allowed when it began.
func (s *workerSimulation) checkRandomRead(random *rand.Rand, writtenKey string) {
	s.mu.Lock()
	oldestAllowed := s.model.oldestNow()
	s.mu.Unlock()

	result := s.randomRead(random, writtenKey)

	s.mu.Lock()
	defer s.mu.Unlock()
	s.record("a read of %q with label %q returns %v", result.keyPrefix, result.label, result.returned)
	description := s.history[len(s.history)-1]
	for _, key := range workerKeys {
		typed := objectInForm{apiutil.Typed, key}
		allowed := s.model.history[key][oldestAllowed[typed]:]
		shown := slices.IndexFunc(allowed, func(change stateChange) bool {
			return result.agreesWith(key, change.state)
		})
		if shown < 0 {
			s.Errorf("%s: that is too old for %s, want one of %v", description, key, allowed)
			continue
		}
		// Later reads must not go back. But a List by label says nothing of objects with other labels.
		if s.model.written[key] && result.selectsLabel(allowed[shown].label) {
			s.model.forbidOlder(typed, oldestAllowed[typed]+shown)
		}
	}
	if !s.isSnapshot(result) {
		s.Errorf("%s: the objects never had these states at the same time", description)
	}
}

// isSnapshot reports whether the result agrees with all objects at some resourceVersion. The caller
// holds mu.
func (s *workerSimulation) isSnapshot(result readResult) bool {
	return slices.ContainsFunc(s.model.versions, func(version int64) bool {
		for _, key := range workerKeys {
			if !result.agreesWith(key, s.model.stateAt(key, version)) {
				return false
			}
		}
		return true
	})
}
