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
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/servertest"
)

// TestSimulatedWorkers is TestSimulation for several workers that share a client, while requests take time and the watch is
// late. It checks each read against all writes and reads that had returned before, and what live reads cost.
func TestSimulatedWorkers(t *testing.T) {
	first, last := uint64(1), seedsToRun()/8
	if *seed != 0 {
		first, last = *seed, *seed
	}
	for n := first; n <= last && !t.Failed(); n++ {
		within(t, func(t *testing.T) { newCrew(t, n).run() })
	}
}

const crewSize, stepsOfWorker = 4, 10

var crewKeys = []string{"a/x", "a/y", "a/z", "b/x"}

// crew is one run.
type crew struct {
	*rig
	seed      uint64
	traffic   traffic
	lag       time.Duration
	disturbed bool // answers get lost, others write too, and the workers share objects

	mu          sync.Mutex
	model       *model
	steps       []string
	mayDownload bool // the watch is very late, or a DeleteAllOf has failed
}

// call is the value of callKey in the context of a worker's call.
type call struct {
	latency time.Duration
	isGet   bool
	lost    bool
	touched map[string]int // see model.writeReturned
}

type callKey struct{}

func newCrew(t *testing.T, seed uint64) *crew {
	rnd := rand.New(rand.NewPCG(seed, 0))
	cached := []labels.Selector{labels.Everything(), selector("l!=2")}[rnd.IntN(2)]
	c := &crew{rig: prepare(t, cache.Options{DefaultLabelSelector: cached, DefaultPacked: new(rnd.IntN(4) == 0)}), seed: seed, disturbed: rnd.IntN(3) > 0}
	c.lag = []time.Duration{0, 30, 300, 300, 1000, 8000}[rnd.IntN(6)] * time.Millisecond
	c.mayDownload = c.lag > 5*time.Second
	for n := range 12 {
		c.server.Put(configMap("c", fmt.Sprint("unrelated", n)))
	}
	c.model = newModel(c.server, cached)
	for _, key := range crewKeys {
		c.model.history[key] = []stateChange{{}}
	}
	c.server.Intercept(c.intercept)
	c.must(c.cache.IndexField(t.Context(), cm("", ""), "l", func(o client.Object) []string { return []string{o.GetLabels()["l"]} }))
	c.start()
	c.traffic.delayEvents(c.lag)
	return c
}

func (c *crew) run() {
	var workers sync.WaitGroup
	for worker := range crewSize {
		workers.Go(func() {
			rnd := rand.New(rand.NewPCG(c.seed, uint64(worker+1)))
			for range stepsOfWorker {
				key := crewKeys[worker]
				if c.disturbed {
					key = crewKeys[rnd.IntN(len(crewKeys))]
				}
				time.Sleep(time.Duration(rnd.Int64N(int64(100 * time.Millisecond))))
				c.write(rnd, key)
				c.read(rnd, key)
			}
		})
	}
	workers.Wait()
	limit := int64(2 * crewSize * stepsOfWorker) // one for each call
	if c.lag < maxWait && !c.disturbed {
		limit = 0
	}
	if requests, size := c.traffic.requests.Load(), c.traffic.bytes.Load(); requests > limit || size > 1000*limit && !c.mayDownload {
		c.Errorf("live reads sent %d requests and got %d bytes", requests, size)
	}
	c.traffic.delayEvents(0)
	if c.Failed() {
		c.Logf("-seed %d, with events %v late:\n%s", c.seed, c.lag, strings.Join(c.steps, "\n"))
	}
	c.wantAllConfirmed()
}

func (c *crew) begin(rnd *rand.Rand) (context.Context, *call) {
	this := &call{latency: time.Duration(rnd.Int64N(int64(20 * time.Millisecond))), touched: map[string]int{}}
	return context.WithValue(c.Context(), callKey{}, this), this
}

// intercept delays the requests of workers on their way there and back.
func (c *crew) intercept(req *servertest.Request, serve serveFunc) (*http.Response, error) {
	this, ofWorker := req.HTTP.Context().Value(callKey{}).(*call)
	if req.Verb == servertest.Watch {
		return c.traffic.intercept(req, serve)
	} else if !ofWorker {
		return serve()
	}
	time.Sleep(this.latency)
	defer time.Sleep(20*time.Millisecond - this.latency)
	c.mu.Lock()
	defer c.mu.Unlock()
	before := c.model.update()
	answer, err := c.traffic.intercept(req, serve)
	c.model.update()
	c.note("%s %s %s: %v, lost %v, now version %d", req, req.Query.Encode(), bytes.TrimSpace(req.Body), err, this.lost, c.model.version)
	for key, all := range c.model.history {
		if all[len(all)-1].since > before {
			this.touched[key] = len(all) - 1
		}
	}
	switch {
	case this.lost:
		c.mayDownload = c.mayDownload || req.Verb == http.MethodDelete && req.Name == ""
		return nil, errBroken
	case err != nil || req.Verb != servertest.List:
	case this.isGet && bytes.Count(peek(answer), []byte(`"uid"`)) > 1:
		c.Error("a Get has asked for several objects")
	case !c.mayDownload && bytes.Contains(peek(answer), []byte("unrelated")):
		c.Error("a List has downloaded the kind")
	}
	return answer, err
}

// note adds to the history. The caller holds mu.
func (c *crew) note(format string, args ...any) {
	c.steps = append(c.steps, time.Now().Format("04:05.000 ")+fmt.Sprintf(format, args...))
}

// write ignores errors: what the server has done counts.
func (c *crew) write(rnd *rand.Rand, key string) {
	ctx, this := c.begin(rnd)
	writer := c.client
	if this.lost = c.disturbed && rnd.IntN(10) == 0; c.disturbed && rnd.IntN(3) == 0 {
		writer = c.live
	}
	namespace, name, _ := strings.Cut(key, "/")
	m := cm(namespace, name)
	m.Labels = map[string]string{"l": fmt.Sprint(rnd.IntN(3))}
	switch do := rnd.IntN(10); {
	case c.server.Object(resource, namespace, name) == nil:
		if do < 3 {
			m.Finalizers = []string{finalizer}
		}
		_ = writer.Create(ctx, m)
	case do < 6:
		_ = writer.Patch(ctx, newObject(allForms[do%3], namespace, name), merge(fmt.Sprintf(`{"metadata":{"finalizers":null,"labels":{"l":%q}}}`, m.Labels["l"])))
	case do < 9 || !c.disturbed:
		_ = writer.Delete(ctx, m)
	default:
		_ = writer.DeleteAllOf(ctx, m, client.InNamespace(namespace), client.MatchingLabels(m.Labels))
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if writer == c.client {
		c.note("an own write returns: %v", this.touched)
		c.model.writeReturned(this.touched)
	}
}

func (c *crew) read(rnd *rand.Rand, written string) {
	ctx, this := c.begin(rnd)
	c.mu.Lock()
	oldest := c.model.oldestNow()
	c.mu.Unlock()
	namespace, name, _ := strings.Cut(written, "/")
	var list corev1.ConfigMapList
	var err error
	prefix, label := "", fmt.Sprint(rnd.IntN(2))
	switch rnd.IntN(4) {
	case 0:
		prefix, label, this.isGet, list.Items = written, "", true, make([]corev1.ConfigMap, 1)
		err = client.IgnoreNotFound(c.client.Get(ctx, key(namespace, name), &list.Items[0]))
	case 1:
		prefix, label, err = namespace, "", c.client.List(ctx, &list, client.InNamespace(namespace))
	case 2:
		err = c.client.List(ctx, &list, client.MatchingLabels{"l": label})
	default:
		err = c.client.List(ctx, &list, client.MatchingFields{"l": label})
	}
	c.must(err)
	got := map[string]state{}
	for _, m := range list.Items {
		got[m.Namespace+"/"+m.Name] = stateOf(&m, "")
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.note("a read of %q with label %q returns %v", prefix, label, got)
	c.check(oldest, label, func(key string, s state) bool {
		if !strings.HasPrefix(key, prefix) || label != "" && s.label != label {
			s = state{}
		}
		return got[key] == s
	})
}

// check checks the result of a read. fits reports whether it agrees with a state of an object. The caller holds mu.
func (c *crew) check(oldest map[objectInForm]int, label string, fits func(key string, s state) bool) {
	for _, key := range crewKeys {
		typed := objectInForm{allForms[0], key}
		allowed := c.model.history[key][oldest[typed]:]
		if n := slices.IndexFunc(allowed, func(s stateChange) bool { return fits(key, s.state) }); n < 0 {
			c.Errorf("%s: that is too old for %s, which may be %v", c.steps[len(c.steps)-1], key, allowed)
		} else if c.model.written[key] && (label == "" || allowed[n].label == label) { // a list by label does not say where others are
			c.model.forbidOlder(typed, oldest[typed]+n)
		}
	}
	if !slices.ContainsFunc(c.model.versions, func(version int64) bool {
		return !slices.ContainsFunc(crewKeys, func(key string) bool { return !fits(key, c.model.stateAt(key, version)) })
	}) {
		c.Errorf("%s: the objects never had these states at the same time", c.steps[len(c.steps)-1])
	}
}
