// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache_test

import (
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"

	"github.com/wherry-dev/wherry/client"
)

// untilSkipped repeats a write until the client sends no request for it.
func (w *skipWriter) untilSkipped(write func() error) {
	w.t.Helper()
	eventually(w.t, "the write is still sent", timeout, func() bool {
		w.cached()
		before := w.requests.Load()
		must(w.t, write())
		return w.requests.Load() == before
	})
}

// A Go type can show two values as one: here null and "", elsewhere 60s and 1m0s, or false and nothing.
func TestApplyIsSentIfTheGoTypeHidesItsChange(t *testing.T) {
	w := &skipWriter{t: t, typed: true, cluster: start(t, config), namespace: namespace(t),
		template: `metadata: {name: one}, apiVersion: example.com/v1, kind: Widget, spec: {extra: {a: <null|"">}}`}
	apply := func() error { return w.apply(w.client, w.object(w.desired), true) }
	w.restart()
	w.untilSkipped(apply)

	w.restart()
	w.desired = choices{1}
	w.untilSkipped(apply)
	stored := w.object(w.desired)
	must(t, live.Get(t.Context(), client.ObjectKeyFromObject(stored), stored))
	if value, _, _ := unstructured.NestedFieldNoCopy(stored.Object, "spec", "extra", "a"); value != "" {
		t.Errorf("the server has %v, want an empty string", value)
	}

	// Once this client has sent it, the apply is also skipped after changes of other fields.
	must(t, live.Patch(t.Context(), stored, client.RawPatch(types.MergePatchType, []byte(`{"spec":{"size":1}}`))))
	if w.writeAndJudge(byApply); w.skipped != 1 {
		t.Error("the apply is sent again after a change of another field")
	}
}

// An operator may be upgraded before its CustomResourceDefinition. The server drops the new fields only until then.
func TestWriteOfAnUnknownFieldIsSentAgain(t *testing.T) {
	w := &skipWriter{t: t, cluster: start(t, config), namespace: namespace(t),
		template: `metadata: {name: one}, apiVersion: example.com/v1, kind: Widget, spec: {size: 1}`}
	w.restart()
	patch := func(text string) error {
		return w.client.Patch(t.Context(), w.object(w.desired), client.RawPatch(types.MergePatchType, []byte(text)))
	}
	w.untilSkipped(func() error { return patch(`{"spec":{"size":1}}`) })
	before := w.requests.Load()
	for range 3 {
		must(t, patch(`{"spec":{"fresh":"yes"}}`))
	}
	if sent := w.requests.Load() - before; sent != 3 {
		t.Errorf("%d of 3 patches were sent", sent)
	}
}
