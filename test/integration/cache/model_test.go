// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache_test

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/cluster"
	"github.com/wherry-dev/wherry/test/envtest"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

var (
	seed  = flag.Uint64("seed", 1, "seed of the randomized model test; 0 means a new one")
	steps = flag.Int("steps", 3000, "steps of the randomized model test")
)

const (
	modelWorkers = 4
	modelKeys    = 5                      // the number of ConfigMaps of each worker
	maxLag       = 30 * time.Millisecond  // of one read of a watch
	maxHeld      = 120 * time.Millisecond // of a watch, unless it is held again
)

// model is shared by all workers.
type model struct {
	cached   client.Client // the client under test, which must read its own writes
	uncached client.Client // writes as somebody else, and reads what the server has
	// Steps hold the read lock of server. The write lock is held while the server restarts or the
	// informer is removed.
	server sync.RWMutex
	steps  int // the total number
	// readsTyped is true while the kind is read as typed objects. Before that, it is only read and
	// cached as metadata.
	readsTyped atomic.Bool
	// done receives a value after each step.
	done chan struct{}
}

// worker writes its own objects, with the tested client and with another one, and checks every
// read.
type worker struct {
	*model
	t         *testing.T
	namespace string
	random    *rand.Rand
	histories map[string]*history
	log       []string // its steps, for failure messages
}

// interruption is something that happens after a percentage of the steps.
type interruption struct {
	atPercent int
	action    string
}

const (
	startTypedReads = "start typed reads"
	removeInformers = "remove the informers"
	restartServer   = "restart the server"
)

// interruptions alternates between typed reads and the removal of the informers, beginning and
// ending with typed reads. Three restarts of the server fall in between.
func interruptions() []interruption {
	all := []interruption{{atPercent: 4, action: startTypedReads}}
	for percent := 9; percent < 90; percent += 10 {
		all = append(all, interruption{atPercent: percent, action: removeInformers})
		all = append(all, interruption{atPercent: percent + 5, action: startTypedReads})
	}
	for _, percent := range []int{22, 55, 86} {
		all = append(all, interruption{atPercent: percent, action: restartServer})
	}
	slices.SortFunc(all, func(a, b interruption) int { return cmp.Compare(a.atPercent, b.atPercent) })
	return all
}

// TestModel writes random changes through the tested client and another one, and compares every
// read with a model. Own writes must be visible at once and those of others in the end, and no
// reader may see an older state than before. There are finalizers, deletions of one and of many
// objects, lost responses, delayed and closed watches, new lists, and restarts of the server.
// Several times, the informer is removed and the kind is cached as metadata first, until typed
// reads replace that cache.
func TestModel(t *testing.T) {
	seed := cmp.Or(*seed, uint64(time.Now().UnixNano()))
	t.Logf("seed %d: repeat with -args -seed %d", seed, seed)

	// The server keeps its data and its certificate across restarts.
	env := &envtest.Environment{ControlPlaneStartTimeout: harness.StartLimit}
	env.ControlPlane.Etcd = &envtest.Etcd{DataDir: t.TempDir()}
	env.ControlPlane.GetAPIServer().CertDir = t.TempDir()
	cfg, err := env.Start()
	must(t, err)
	t.Cleanup(func() { _ = env.Stop() })
	cfg.QPS = -1

	faultyConfig, faults := withFaults(cfg)
	cl := startCluster(t, faultyConfig)
	uncached, err := client.New(cfg, client.Options{Scheme: scheme})
	must(t, err)
	m := &model{cached: cl.GetClient(), uncached: uncached, steps: *steps, done: make(chan struct{})}
	if testing.Short() {
		m.steps /= 5
	}
	var workers []*worker
	for i := range modelWorkers {
		workers = append(workers, m.newWorker(t, seed, i))
	}

	const faultStream = 99 // a random stream that no worker uses
	stopFaults := make(chan struct{})
	var injecting, working sync.WaitGroup
	injecting.Go(func() { injectFaults(rand.New(rand.NewPCG(seed, faultStream)), faults, stopFaults) })
	for _, w := range workers {
		working.Go(func() { w.run(m.steps / modelWorkers) })
	}
	go func() {
		working.Wait()
		close(m.done)
	}()
	m.interrupt(t, env, cl, faults) // returns when all workers have finished

	// Without faults, the cache must catch up with the server.
	close(stopFaults)
	injecting.Wait()
	faults.release()
	for _, w := range workers {
		w.awaitLast(t.Context())
	}
}

// newWorker returns a worker with an empty namespace of its own.
func (m *model) newWorker(t *testing.T, seed uint64, index int) *worker {
	w := &worker{
		model:     m,
		t:         t,
		namespace: fmt.Sprintf("w%d", index),
		random:    rand.New(rand.NewPCG(seed, uint64(index))),
		histories: map[string]*history{},
	}
	ns := &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: w.namespace}}
	must(t, m.uncached.Create(t.Context(), ns))
	for k := range modelKeys {
		w.histories[fmt.Sprintf("k%d", k)] = &history{states: []state{{absent: true}}, oldest: map[string]int{}}
	}
	return w
}

// run does n steps. It stops after a failure.
func (w *worker) run(n int) {
	for step := range n {
		if w.t.Failed() {
			return
		}
		w.server.RLock()
		w.step(w.t.Context(), step)
		w.server.RUnlock()
		w.done <- struct{}{}
	}
}

// interrupt counts the finished steps and makes the interruptions.
func (m *model) interrupt(t *testing.T, env *envtest.Environment, cl cluster.Cluster, faults *faults) {
	left, count := interruptions(), 0
	for range m.done {
		count++
		if len(left) == 0 || count < m.steps*left[0].atPercent/100 {
			continue
		}
		switch left[0].action {
		case startTypedReads:
			// Steps continue during the change to typed objects. The first list of the new informer
			// is delayed, so it lacks some writes, and their events arrive late.
			faults.hold()
			m.readsTyped.Store(true)
			time.Sleep(maxHeld) // other steps write in this time
			faults.release()
			faults.lag(maxLag)
		case removeInformers:
			m.betweenSteps(t, func() error {
				m.readsTyped.Store(false)
				untyped := unstructuredConfigMap.empty()
				metadata := metadataConfigMap.empty()
				remove := func(obj client.Object) error {
					return cl.GetCache().RemoveInformer(t.Context(), obj)
				}
				return errors.Join(remove(&corev1.ConfigMap{}), remove(untyped), remove(metadata))
			})
		case restartServer:
			m.betweenSteps(t, func() error {
				if err := env.Stop(); err != nil {
					return err
				}
				_, err := env.Start()
				return err
			})
		}
		left = left[1:]
	}
	if count == m.steps && len(left) > 0 {
		t.Errorf("these interruptions did not happen: %v", left)
	}
}

// betweenSteps calls f while no worker is in a step.
func (m *model) betweenSteps(t *testing.T, f func() error) {
	// This cannot deadlock: a worker sends to done without the lock.
	m.server.Lock()
	defer m.server.Unlock()
	if err := f(); err != nil {
		t.Error(err)
	}
}

// injectFaults cuts, holds, delays and releases the watches at random until stop is closed.
func injectFaults(random *rand.Rand, f *faults, stop <-chan struct{}) {
	for {
		wait := time.Duration(random.Int64N(int64(maxHeld)))
		switch n := random.IntN(50); {
		case n < 2: // rarely, or the reflector's growing delays would leave the cache without a watch
			expire := n == 1
			f.cut(expire)
		case n < 17:
			f.hold()
		case n < 27:
			f.lag(time.Duration(random.Int64N(int64(maxLag))))
		default:
			f.release()
		}
		select {
		case <-stop:
			return
		case <-time.After(wait):
		}
	}
}

// fail reports an error, together with the worker's last steps.
func (w *worker) fail(format string, args ...any) {
	w.t.Helper()
	last := w.log
	if len(last) > 25 {
		last = last[len(last)-25:]
	}
	w.t.Errorf("%s: %s\n%s", w.namespace, fmt.Sprintf(format, args...), strings.Join(last, "\n"))
}

func (w *worker) randomName() string { return fmt.Sprintf("k%d", w.random.IntN(modelKeys)) }

// step writes once and reads several times.
func (w *worker) step(ctx context.Context, step int) {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()

	// The client under test makes two of three writes, and loses some of the responses.
	name := w.randomName()
	own := w.random.IntN(3) > 0
	lost := own && w.random.IntN(12) == 0
	writeCtx := ctx
	if lost {
		writeCtx = context.WithValue(ctx, loseResponse{}, true)
	}
	writer := w.uncached
	if own {
		writer = w.cached
	}
	what := w.write(writeCtx, writer, name, fmt.Sprint(step))
	w.log = append(w.log, fmt.Sprintf("%d own=%v lost=%v %s %s", step, own, lost, what, name))

	touched := []string{name}
	if strings.HasPrefix(what, "delete all") {
		touched = slices.Collect(maps.Keys(w.histories))
	}
	for _, k := range touched {
		w.recordServerState(ctx, k, own && what != "", len(touched) > 1)
	}

	w.checkGets(ctx, name)
	if other := w.randomName(); other != name {
		w.checkGets(ctx, other)
	}
	if w.random.IntN(3) == 0 {
		w.checkList(ctx)
	}
}

// write makes a random change to an object. It returns what it did, or "" if the server refused it.
func (w *worker) write(ctx context.Context, c client.Client, name, n string) string {
	what, err := w.sendRandomWrite(ctx, c, name, n)
	var status apierrors.APIStatus
	if errors.As(err, &status) && status.Status().Code < http.StatusInternalServerError {
		return "" // after any other error, the write may have happened
	}
	return what
}

func (w *worker) randomLabel() string { return fmt.Sprint(w.random.IntN(2)) }

// sendRandomWrite uses one of the client's verbs. If that writes data, it sets data.n to n.
func (w *worker) sendRandomWrite(
	ctx context.Context, c client.Client, name, n string,
) (what string, err error) {
	cm := typedConfigMap.object(w.namespace, name, "l", w.randomLabel()).(*corev1.ConfigMap)
	cm.Data = map[string]string{"n": n}
	label := w.randomLabel()
	update := func(obj client.Object, change func()) error {
		err := w.uncached.Get(context.WithoutCancel(ctx), client.ObjectKeyFromObject(cm), obj)
		if err != nil {
			return err
		}
		change()
		return c.Update(ctx, obj)
	}

	switch w.random.IntN(11) {
	case 0, 1:
		if w.random.IntN(3) == 0 {
			cm.Finalizers = []string{finalizer}
			return "create finalized", c.Create(ctx, cm)
		}
		return "create", c.Create(ctx, cm)
	case 2, 3, 4:
		stored := &corev1.ConfigMap{}
		return "update", update(stored, func() { stored.Labels, stored.Data = cm.Labels, cm.Data })
	case 5, 6:
		patch := mergePatch(`{"metadata":{"labels":{"l":%q}},"data":{"n":%q}}`, label, n)
		return "patch", c.Patch(ctx, cm, patch)
	case 7:
		patch := mergePatch(`{"metadata":{"labels":{"l":%q}}}`, label)
		return "patch metadata", c.Patch(ctx, metadataConfigMap.object(w.namespace, name), patch)
	case 8:
		return "delete", c.Delete(ctx, cm)
	case 9:
		return "remove finalizers", c.Patch(ctx, cm, removeFinalizers)
	default:
		if w.random.IntN(4) > 0 {
			u := unstructuredConfigMap.empty().(*unstructured.Unstructured)
			return "update unstructured", update(u, func() { u.Object["data"] = map[string]any{"n": n} })
		}
		err := c.DeleteAllOf(ctx, cm, client.InNamespace(w.namespace), client.MatchingLabels{"l": label})
		return "delete all of " + label, err
	}
}
