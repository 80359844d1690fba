// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache_test

import (
	"errors"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"

	"github.com/wherry-dev/wherry/client"
)

// untilSkipped repeats a write until the client sends no request for it.
func (w *skipWriter) untilSkipped(write func() error) {
	w.t.Helper()
	eventually(w.t, timeout, "the write is still sent", func() bool {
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

// What was applied before is no longer in place after another apply, however that one was sent.
func TestApplyIsSentAfterAnotherWithAHiddenChange(t *testing.T) {
	for name, between := range map[string]func(*skipWriter) error{
		"with SkipUnchanged(false)": func(w *skipWriter) error { return w.apply(w.client, w.object(choices{1}), false) },
		"with other options": func(w *skipWriter) error {
			body, err := w.object(choices{1}).MarshalJSON()
			must(w.t, err)
			return w.client.Patch(w.t.Context(), w.object(w.desired), client.RawPatch(types.ApplyPatchType, body), client.ForceOwnership, client.FieldValidation("Strict"))
		},
		"whose answer is lost": func(w *skipWriter) error {
			w.loseAnswer.Store(true)
			if err := w.apply(w.client, w.object(choices{1}), true); !errors.Is(err, errAnswerLost) {
				w.t.Errorf("the error is %v, want %v", err, errAnswerLost)
			}
			return nil
		},
	} {
		t.Run(name, func(t *testing.T) {
			w := &skipWriter{t: t, typed: true, cluster: start(t, config), namespace: namespace(t),
				template: `metadata: {name: one}, apiVersion: example.com/v1, kind: Widget, spec: {extra: {a: <""|null>}}`}
			apply := func() error { return w.apply(w.client, w.object(w.desired), true) }
			w.restart()
			w.untilSkipped(apply)
			must(t, between(w))
			w.untilSkipped(apply)
			stored := w.object(w.desired)
			must(t, live.Get(t.Context(), client.ObjectKeyFromObject(stored), stored))
			if value, _, _ := unstructured.NestedFieldNoCopy(stored.Object, "spec", "extra", "a"); value != "" {
				t.Errorf("the server has %v, want an empty string", value)
			}
		})
	}
}

// An operator may be upgraded before its CustomResourceDefinition. The server drops the new fields only until then.
func TestWriteOfAnUnknownFieldIsSentAgain(t *testing.T) {
	w := &skipWriter{t: t, cluster: start(t, config), namespace: namespace(t),
		template: `metadata: {name: one}, apiVersion: example.com/v1, kind: Widget, spec: {size: 1}`}
	w.restart()
	patch := func(text string, opts ...client.PatchOption) error {
		return w.client.Patch(t.Context(), w.object(w.desired), ownPatch(text), opts...)
	}
	w.untilSkipped(func() error { return patch(`{"spec":{"size":1}}`) })
	for _, validation := range []client.FieldValidation{"", "Warn", "Ignore"} {
		before := w.requests.Load()
		for range 3 {
			must(t, patch(`{"spec":{"fresh":"yes"}}`, validation))
		}
		if sent := w.requests.Load() - before; sent != 3 {
			t.Errorf("with the field validation %q, %d of 3 patches were sent", validation, sent)
		}
	}
}

// ownPatch is a merge patch that can be skipped, unlike a RawPatch.
type ownPatch string

func (ownPatch) Type() types.PatchType                { return types.MergePatchType }
func (p ownPatch) Data(client.Object) ([]byte, error) { return []byte(p), nil }
