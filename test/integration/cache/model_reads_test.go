// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache_test

import (
	"context"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"

	"github.com/wherry-dev/wherry/client"
)

// This file checks the reads of TestModel. A worker records each state that its ConfigMaps have had
// on the server. A cached read may be stale, but must return one of these states, and never one
// from before the client's own last write or the same reader's last read.

// The forms in which objects are read. Each counts as a reader of its own.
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
	n       string // the value of data.n: the number of the step that wrote it
	label   string // the value of the label "l": "0" or "1"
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

// stateOf returns the state of a ConfigMap in any form. As metadata, it has no data.n.
func stateOf(obj client.Object) state {
	s := state{uid: obj.GetUID(), version: obj.GetResourceVersion(), label: obj.GetLabels()["l"]}
	switch obj := obj.(type) {
	case *corev1.ConfigMap:
		s.n = obj.Data["n"]
	case *unstructured.Unstructured:
		s.n, _, _ = unstructured.NestedString(obj.Object, "data", "n")
	}
	return s
}

// read gets the state of an object through c. A missing object is no error.
func (w *worker) read(
	ctx context.Context, c client.Reader, name string, into client.Object, opts ...client.GetOption,
) (state, error) {
	err := c.Get(ctx, client.ObjectKey{Namespace: w.namespace, Name: name}, into, opts...)
	if err != nil {
		return state{absent: true}, client.IgnoreNotFound(err)
	}
	return stateOf(into), nil
}

// recordServerState reads the current state of an object from the server and adds it to the model.
// After a write of the tested client (own), all readers must see it, even if the response was lost.
// After a DeleteAllOf (many), this applies only to the objects that have changed.
func (w *worker) recordServerState(ctx context.Context, name string, own, many bool) {
	h := w.histories[name]
	now, err := w.read(ctx, w.uncached, name, &corev1.ConfigMap{})
	if err != nil {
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

// checkState checks that a reader may see this state, and not an older one than before.
func (w *worker) checkState(reader, how, name string, s state) {
	h := w.histories[name]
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

// checkGets reads an object in one or more forms.
func (w *worker) checkGets(ctx context.Context, name string) {
	if w.readsTyped.Load() {
		w.checkGet(ctx, typed, name, typedConfigMap.empty())
	}
	if w.random.IntN(2) == 0 || !w.readsTyped.Load() {
		w.checkGet(ctx, metadata, name, metadataConfigMap.empty())
	}
	if w.random.IntN(3) == 0 {
		w.checkGet(ctx, untyped, name, unstructuredConfigMap.empty())
	}
}

// checkGet reads an object in one form, sometimes without a deep copy, and checks its state.
func (w *worker) checkGet(ctx context.Context, reader, name string, into client.Object) {
	var opts []client.GetOption
	if w.random.IntN(4) == 0 {
		opts = append(opts, client.UnsafeDisableDeepCopy)
	}

	got, err := w.read(ctx, w.cached, name, into, opts...)
	if err != nil {
		w.fail("get %s %s: %v", reader, name, err)
		return
	}
	w.checkState(reader, "get", name, got)
}

// checkList lists the worker's objects as typed objects or metadata, with or without a label
// selector and pages.
func (w *worker) checkList(ctx context.Context) {
	opts := []client.ListOption{client.InNamespace(w.namespace)}
	label := ""
	if w.random.IntN(2) == 0 {
		label = w.randomLabel()
		opts = append(opts, client.MatchingLabels{"l": label})
	}
	reader, form := metadata, metadataConfigMap
	if w.readsTyped.Load() && w.random.IntN(3) > 0 {
		reader, form = typed, typedConfigMap
	}
	limit := int64(w.random.IntN(4)) // 0 means no limit

	found := map[string]bool{}
	for list := form.list(); ; {
		pageOpts := append(opts, client.Limit(limit), client.Continue(list.GetContinue()))
		if err := w.cached.List(ctx, list, pageOpts...); err != nil {
			w.fail("list %s: %v", reader, err)
			return
		}
		items, err := meta.ExtractList(list)
		if err != nil {
			w.fail("list %s: %v", reader, err)
			return
		}
		for _, item := range items {
			w.checkListed(reader, label, item.(client.Object), found)
		}
		if list.GetContinue() == "" {
			break
		}
	}
	w.checkNotListed(reader, label, found)
}

// checkListed checks an object in a list.
func (w *worker) checkListed(reader, label string, obj client.Object, found map[string]bool) {
	name := obj.GetName()
	if name == "kube-root-ca.crt" { // Kubernetes puts it into each namespace
		return
	}
	if found[name] {
		w.fail("list %s shows %s twice", reader, name)
	}
	found[name] = true
	if label != "" && obj.GetLabels()["l"] != label {
		w.fail("a list by label %s shows %s with label %s", label, name, obj.GetLabels()["l"])
	}
	w.checkState(reader, "list", name, stateOf(obj))
}

// checkNotListed checks that a missing object can be absent or have another label.
func (w *worker) checkNotListed(reader, label string, found map[string]bool) {
	for name, h := range w.histories {
		if found[name] {
			continue
		}
		if label == "" {
			w.checkState(reader, "list", name, state{absent: true})
			continue
		}
		isUnselected := func(s state) bool { return s.absent || s.label != label }
		if !slices.ContainsFunc(h.states[h.oldest[reader]:], isUnselected) {
			w.fail("a list %s by label %s lacks %s, which is %v",
				reader, label, name, h.states[h.oldest[reader]:])
		}
	}
}

// awaitLast waits until the cache contains the last state of all objects, in every form.
func (w *worker) awaitLast(ctx context.Context) {
	for name, h := range w.histories {
		last := h.states[len(h.states)-1]
		withoutData := last
		withoutData.n = ""

		w.awaitState(ctx, typed, name, typedConfigMap.empty(), last)
		w.awaitState(ctx, metadata, name, metadataConfigMap.empty(), withoutData)
		w.awaitState(ctx, untyped, name, unstructuredConfigMap.empty(), last)
	}
}

// awaitState waits until a reader sees the last state of an object.
func (w *worker) awaitState(ctx context.Context, reader, name string, into client.Object, last state) {
	for deadline := time.Now().Add(3 * time.Minute); ; time.Sleep(20 * time.Millisecond) {
		now, err := w.read(ctx, w.cached, name, into)
		if err != nil {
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
