// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache_test

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/apiutil"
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
	modelKeys    = 5
	maxLag       = 30 * time.Millisecond  // of one read of a watch
	maxHeld      = 120 * time.Millisecond // of a watch, unless it is held again
	finalizer    = "example.com/f"
)

// The forms in which objects are read.
const (
	typed    = "typed"
	metadata = "metadata"
	untyped  = "unstructured"
)

// state is a state of an object: absent, or one of its versions.
type state struct {
	absent  bool
	uid     types.UID
	version string
	n       string // the value of data.n
	label   string
}

func (s state) String() string {
	if s.absent {
		return "absent"
	}
	return fmt.Sprintf("%s@%s n=%s l=%s", s.uid[max(0, len(s.uid)-4):], s.version, s.n, s.label)
}

// history contains all states of an object. Each reader has an oldest state that it may still see.
type history struct {
	states []state
	oldest map[string]int // reader → index in states
}

// model is shared by all workers.
type model struct {
	mine  client.Client // cached, reads its own writes
	other client.Client // live
	// Steps hold the read lock of server. The write lock is held while the server restarts or the informer is removed.
	server sync.RWMutex
	steps  int // the total number
	// whole is true while the kind is read as typed objects. Before that, it is only read and cached as metadata.
	whole atomic.Bool
	// done receives a value after each step.
	done chan struct{}
}

// worker writes its own objects, with the tested client and with another one, and checks every read.
type worker struct {
	*model
	t    *testing.T
	id   string
	rnd  *rand.Rand
	keys map[string]*history
	log  []string
}

// interruption is something that happens after a percentage of the steps.
type interruption struct {
	at   int
	what string
}

// interruptions returns three restarts of the server, and nine removals of the informer, each followed by typed reads some steps
// later.
func interruptions() (all []interruption) {
	for at := 4; at < 100; at += 10 {
		all = append(all, interruption{at, "typed"}, interruption{at + 5, "remove"})
	}
	all = append(all[:len(all)-1], interruption{22, "restart"}, interruption{55, "restart"}, interruption{86, "restart"})
	slices.SortFunc(all, func(a, b interruption) int { return cmp.Compare(a.at, b.at) })
	return all
}

// TestModel writes random changes through the tested client and another one, and compares every read with a model. Own writes must
// be visible at once and those of others in the end, and no reader may see an older state than before. There are finalizers,
// deletions of one and of many objects, lost responses, delayed and closed watches, new lists, and restarts of the server. Several
// times, the informer is removed and the kind is cached as metadata first, until typed reads replace that cache.
func TestModel(t *testing.T) {
	n := *seed
	if n == 0 {
		n = uint64(time.Now().UnixNano())
	}
	t.Logf("seed %d: repeat with -args -seed %d", n, n)
	env := &envtest.Environment{ControlPlaneStartTimeout: harness.StartLimit, ControlPlane: envtest.ControlPlane{Etcd: &envtest.Etcd{DataDir: t.TempDir()}}}
	env.ControlPlane.GetAPIServer().CertDir = t.TempDir() // a stock server keeps its certificate there
	cfg, err := env.Start()
	must(t, err)
	t.Cleanup(func() { _ = env.Stop() })
	cfg.QPS = -1
	faulty, faults := heldWatches(cfg)
	cl := start(t, faulty)
	other, err := client.New(cfg, client.Options{Scheme: scheme})
	must(t, err)
	all := &model{mine: cl.GetClient(), other: other, done: make(chan struct{})}
	var workers []*worker
	for i := range modelWorkers {
		w := &worker{model: all, t: t, id: fmt.Sprintf("w%d", i), rnd: rand.New(rand.NewPCG(n, uint64(i))), keys: map[string]*history{}}
		must(t, other.Create(t.Context(), &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: w.id}}))
		for k := range modelKeys {
			w.keys[fmt.Sprintf("k%d", k)] = &history{states: []state{{absent: true}}, oldest: map[string]int{}}
		}
		workers = append(workers, w)
	}
	all.steps = *steps
	if testing.Short() {
		all.steps /= 5
	}
	stop := make(chan struct{})
	var trouble, work sync.WaitGroup
	trouble.Go(func() { makeTrouble(rand.New(rand.NewPCG(n, 99)), faults, stop) })
	for _, w := range workers {
		work.Go(func() { w.run(all.steps / modelWorkers) })
	}
	go func() { work.Wait(); close(all.done) }()
	all.interrupt(t, env, cl, faults)
	close(stop)
	trouble.Wait()
	faults.release()
	for _, w := range workers {
		w.awaitLast(t.Context())
	}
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
		if len(left) == 0 || count < m.steps*left[0].at/100 {
			continue
		}
		switch left[0].what {
		case "typed":
			// Steps continue during the change to typed objects. The first list of the new informer is delayed, so it lacks some
			// writes, and their events arrive late.
			faults.hold()
			m.whole.Store(true)
			time.Sleep(maxHeld) // other steps write in this time
			faults.release()
			faults.lag(maxLag)
		case "remove":
			m.locked(func() error {
				m.whole.Store(false)
				untyped := shape{configMapKind, apiutil.Unstructured}.object("", "")
				metadata := shape{configMapKind, apiutil.Metadata}.object("", "")
				remove := func(obj client.Object) error { return cl.GetCache().RemoveInformer(t.Context(), obj) }
				return errors.Join(remove(&corev1.ConfigMap{}), remove(untyped), remove(metadata))
			}, t)
		case "restart":
			m.locked(func() error {
				if err := env.Stop(); err != nil {
					return err
				}
				_, err := env.Start()
				return err
			}, t)
		}
		left = left[1:]
	}
	if count == m.steps && len(left) > 0 {
		t.Errorf("these interruptions did not happen: %v", left)
	}
}

// locked calls f between steps.
func (m *model) locked(f func() error, t *testing.T) {
	// This cannot deadlock: a worker sends to done without the lock.
	m.server.Lock()
	defer m.server.Unlock()
	if err := f(); err != nil {
		t.Error(err)
	}
}

func makeTrouble(rnd *rand.Rand, f *faults, stop <-chan struct{}) {
	for {
		wait := time.Duration(rnd.Int64N(int64(maxHeld)))
		switch n := rnd.IntN(50); {
		case n < 2: // rarely, or the reflector's growing delays would leave the cache without a watch
			f.cut(n == 1)
		case n < 17:
			f.hold()
		case n < 27:
			f.lag(time.Duration(rnd.Int64N(int64(maxLag))))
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

func (w *worker) fail(format string, args ...any) {
	w.t.Helper()
	last := w.log
	if len(last) > 25 {
		last = last[len(last)-25:]
	}
	w.t.Errorf("%s: %s\n%s", w.id, fmt.Sprintf(format, args...), strings.Join(last, "\n"))
}

func (w *worker) key() string { return fmt.Sprintf("k%d", w.rnd.IntN(modelKeys)) }

func stateOf(m client.Object, n string) state {
	return state{uid: m.GetUID(), version: m.GetResourceVersion(), n: n, label: m.GetLabels()["l"]}
}

// step writes once and reads several times.
func (w *worker) step(ctx context.Context, step int) {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	name := w.key()
	own := w.rnd.IntN(3) > 0
	lost := own && w.rnd.IntN(12) == 0
	wctx := ctx
	if lost {
		wctx = context.WithValue(ctx, loseAnswer{}, true)
	}
	writer := w.other
	if own {
		writer = w.mine
	}
	what := w.write(wctx, writer, name, fmt.Sprint(step))
	w.log = append(w.log, fmt.Sprintf("%d own=%v lost=%v %s %s", step, own, lost, what, name))
	touched := []string{name}
	if strings.HasPrefix(what, "delete all") {
		touched = nil
		for k := range w.keys {
			touched = append(touched, k)
		}
	}
	for _, k := range touched {
		w.learn(ctx, k, own && what != "", len(touched) > 1)
	}
	w.check(ctx, name)
	if other := w.key(); other != name {
		w.check(ctx, other)
	}
	if w.rnd.IntN(3) == 0 {
		w.checkList(ctx)
	}
}

// write makes a random change to an object. It returns what it did, or "" if the server refused it.
func (w *worker) write(ctx context.Context, c client.Client, name, n string) string {
	m := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: w.id, Name: name, Labels: map[string]string{"l": fmt.Sprint(w.rnd.IntN(2))}},
		Data: map[string]string{"n": n}}
	label := fmt.Sprint(w.rnd.IntN(2))
	var err error
	what := ""
	switch w.rnd.IntN(11) {
	case 0, 1:
		what = "create"
		if w.rnd.IntN(3) == 0 {
			m.Finalizers = []string{finalizer}
			what = "create finalized"
		}
		err = c.Create(ctx, m)
	case 2, 3, 4:
		what = "update"
		now := &corev1.ConfigMap{}
		if err = w.other.Get(context.WithoutCancel(ctx), client.ObjectKeyFromObject(m), now); err == nil {
			now.Labels, now.Data = m.Labels, m.Data
			err = c.Update(ctx, now)
		}
	case 5, 6:
		what = "patch"
		err = c.Patch(ctx, m, client.RawPatch(types.MergePatchType, fmt.Appendf(nil, `{"metadata":{"labels":{"l":%q}},"data":{"n":%q}}`, label, n)))
	case 7:
		what = "patch metadata"
		part := &metav1.PartialObjectMetadata{ObjectMeta: metav1.ObjectMeta{Namespace: w.id, Name: name}}
		part.SetGroupVersionKind(corev1.SchemeGroupVersion.WithKind("ConfigMap"))
		err = c.Patch(ctx, part, client.RawPatch(types.MergePatchType, fmt.Appendf(nil, `{"metadata":{"labels":{"l":%q}}}`, label)))
	case 8:
		what = "delete"
		err = c.Delete(ctx, m)
	case 9:
		what = "remove finalizers"
		err = c.Patch(ctx, m, client.RawPatch(types.MergePatchType, []byte(`{"metadata":{"finalizers":null}}`)))
	default:
		if w.rnd.IntN(4) > 0 {
			what = "update unstructured"
			u := &unstructured.Unstructured{}
			u.SetGroupVersionKind(corev1.SchemeGroupVersion.WithKind("ConfigMap"))
			if err = w.other.Get(context.WithoutCancel(ctx), client.ObjectKeyFromObject(m), u); err == nil {
				u.Object["data"] = map[string]any{"n": n}
				err = c.Update(ctx, u)
			}
			break
		}
		what = "delete all of " + label
		err = c.DeleteAllOf(ctx, m, client.InNamespace(w.id), client.MatchingLabels{"l": label})
	}
	var status apierrors.APIStatus
	if err != nil && errors.As(err, &status) && status.Status().Code < 500 {
		return "" // nothing was written
	}
	return what
}

// learn reads the current state of an object from the server and adds it to the model. After a write of the tested client, all
// readers must see it, even if the response was lost. After a deletion of many objects, this applies only to those that have
// changed.
func (w *worker) learn(ctx context.Context, name string, own, many bool) {
	h := w.keys[name]
	now := state{absent: true}
	m := &corev1.ConfigMap{}
	switch err := w.other.Get(ctx, types.NamespacedName{Namespace: w.id, Name: name}, m); {
	case err == nil:
		now = stateOf(m, m.Data["n"])
	case !apierrors.IsNotFound(err):
		w.fail("read %s live: %v", name, err)
		return
	}
	last := h.states[len(h.states)-1]
	if last != now {
		h.states = append(h.states, now)
	}
	if own && (!many || last != now) {
		for _, reader := range []string{typed, metadata, untyped} {
			h.oldest[reader] = len(h.states) - 1
		}
	}
}

// seen checks that a reader may see this state, and not an older one than before.
func (w *worker) seen(reader, how, name string, s state) {
	h := w.keys[name]
	for i := h.oldest[reader]; i < len(h.states); i++ {
		known := h.states[i]
		if reader == metadata {
			known.n = "" // metadata does not contain it
		}
		if known == s {
			h.oldest[reader] = i
			return
		}
	}
	w.fail("%s %s of %s shows %v; it may show %v", reader, how, name, s, h.states[h.oldest[reader]:])
}

// check reads an object in one or more forms.
func (w *worker) check(ctx context.Context, name string) {
	if w.whole.Load() {
		m := &corev1.ConfigMap{}
		w.get(ctx, typed, name, m, func() string { return m.Data["n"] })
	}
	if w.rnd.IntN(2) == 0 || !w.whole.Load() {
		w.get(ctx, metadata, name, shape{configMapKind, apiutil.Metadata}.object("", ""), func() string { return "" })
	}
	if w.rnd.IntN(3) == 0 {
		u := shape{configMapKind, apiutil.Unstructured}.object("", "").(*unstructured.Unstructured)
		w.get(ctx, untyped, name, u, func() string {
			n, _, _ := unstructured.NestedString(u.Object, "data", "n")
			return n
		})
	}
}

// get reads an object in one form. n returns the value of its data.n.
func (w *worker) get(ctx context.Context, reader, name string, into client.Object, n func() string) {
	var opts []client.GetOption
	if w.rnd.IntN(4) == 0 {
		opts = append(opts, client.UnsafeDisableDeepCopy)
	}
	switch err := w.mine.Get(ctx, types.NamespacedName{Namespace: w.id, Name: name}, into, opts...); {
	case err == nil:
		w.seen(reader, "get", name, stateOf(into, n()))
	case apierrors.IsNotFound(err):
		w.seen(reader, "get", name, state{absent: true})
	default:
		w.fail("get %s %s: %v", reader, name, err)
	}
}

// checkList lists the worker's objects as typed objects or metadata, with or without a label selector and pages.
func (w *worker) checkList(ctx context.Context) {
	opts := []client.ListOption{client.InNamespace(w.id)}
	label := ""
	if w.rnd.IntN(2) == 0 {
		label = fmt.Sprint(w.rnd.IntN(2))
		opts = append(opts, client.MatchingLabels{"l": label})
	}
	reader, form := metadata, shape{configMapKind, apiutil.Metadata}
	if w.whole.Load() && w.rnd.IntN(3) > 0 {
		reader, form = typed, shape{configMapKind, apiutil.Typed}
	}
	limit := int64(w.rnd.IntN(4)) // 0 means no limit
	found := map[string]bool{}
	for list := form.list(); ; {
		if err := w.mine.List(ctx, list, append(opts, client.Limit(limit), client.Continue(list.GetContinue()))...); err != nil {
			w.fail("list %s: %v", reader, err)
			return
		}
		items, err := meta.ExtractList(list)
		if err != nil {
			w.fail("list %s: %v", reader, err)
			return
		}
		for _, item := range items {
			w.listed(reader, label, item.(client.Object), found)
		}
		if list.GetContinue() == "" {
			break
		}
	}
	w.notListed(reader, label, found)
}

// listed checks an object in a list.
func (w *worker) listed(reader, label string, obj client.Object, found map[string]bool) {
	name := obj.GetName()
	if name == "kube-root-ca.crt" {
		return
	}
	if found[name] {
		w.fail("list %s shows %s twice", reader, name)
	}
	found[name] = true
	if label != "" && obj.GetLabels()["l"] != label {
		w.fail("a list by label %s shows %s with label %s", label, name, obj.GetLabels()["l"])
	}
	n := ""
	if m, ok := obj.(*corev1.ConfigMap); ok {
		n = m.Data["n"]
	}
	w.seen(reader, "list", name, stateOf(obj, n))
}

// notListed checks that a missing object can be absent or have another label.
func (w *worker) notListed(reader, label string, found map[string]bool) {
	for name, h := range w.keys {
		if found[name] {
			continue
		}
		if label == "" {
			w.seen(reader, "list", name, state{absent: true})
			continue
		}
		ok := false
		for _, s := range h.states[h.oldest[reader]:] {
			ok = ok || s.absent || s.label != label
		}
		if !ok {
			w.fail("a list %s by label %s lacks %s, which is %v", reader, label, name, h.states[h.oldest[reader]:])
		}
	}
}

// awaitLast waits until the cache contains the last state of all objects, in every form.
func (w *worker) awaitLast(ctx context.Context) {
	for name, h := range w.keys {
		last := h.states[len(h.states)-1]
		m := &corev1.ConfigMap{}
		u := shape{configMapKind, apiutil.Unstructured}.object("", "").(*unstructured.Unstructured)
		part := shape{configMapKind, apiutil.Metadata}.object("", "")
		w.awaitState(ctx, typed, name, m, last, func() string { return m.Data["n"] })
		w.awaitState(ctx, metadata, name, part, last, func() string { return last.n })
		w.awaitState(ctx, untyped, name, u, last, func() string {
			n, _, _ := unstructured.NestedString(u.Object, "data", "n")
			return n
		})
	}
}

// awaitState waits until a reader sees the last state of an object.
func (w *worker) awaitState(ctx context.Context, reader, name string, into client.Object, last state, n func() string) {
	for deadline := time.Now().Add(3 * time.Minute); ; time.Sleep(20 * time.Millisecond) {
		now := state{absent: true}
		err := w.mine.Get(ctx, types.NamespacedName{Namespace: w.id, Name: name}, into)
		if err == nil {
			now = stateOf(into, n())
		} else if !apierrors.IsNotFound(err) {
			w.fail("get %s %s at the end: %v", reader, name, err)
			return
		}
		if now == last {
			return
		}
		if time.Now().After(deadline) {
			w.fail("the last state of %s is %v, the cache has %v for the reader %s", name, last, now, reader)
			return
		}
	}
}
