// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache_test

import (
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/apiutil"
	"github.com/wherry-dev/wherry/internal/expect"
)

// These tests cover SkipUnchangedWrites for custom resources, where the cached object can hide that
// a write is needed. In a template, <a|b> offers two values: a is the default, and choices{1} picks
// b.

// repeatUntilSkipped repeats a write until the client sends no request for it.
func (f *skipFixture) repeatUntilSkipped(write func() error) {
	f.t.Helper()
	eventually(f.t, timeout, "the write is skipped", func() bool {
		f.awaitCached()
		before := f.requests.Load()
		must(f.t, write())
		return f.requests.Load() == before
	})
}

// expectStoredEmptyString checks that spec.extra.a is "" on the server, and not null or missing.
func (f *skipFixture) expectStoredEmptyString() {
	f.t.Helper()
	stored := f.object(f.desired)
	must(f.t, live.Get(f.t.Context(), client.ObjectKeyFromObject(stored), stored))
	value, _, _ := unstructured.NestedFieldNoCopy(stored.Object, "spec", "extra", "a")
	expect.Equal(f.t, "spec.extra.a on the server", value, "")
}

// A Go type can decode two values to the same: here null and "", elsewhere 60s and 1m0s. An apply
// that changes one into the other must be sent, although the typed cache shows no difference.
func TestApplyIsSentIfTheGoTypeHidesItsChange(t *testing.T) {
	f := newSkipFixture(t, apiutil.Typed, widgetHeader+`spec: {extra: {a: <null|"">}}`)
	f.repeatUntilSkipped(f.applyDesired)

	f.restartClient()
	f.desired = choices{1}
	f.repeatUntilSkipped(f.applyDesired)

	f.expectStoredEmptyString()

	// Once this client has sent it, the apply is also skipped after changes of other fields.
	must(t, live.Patch(t.Context(), f.object(f.desired), mergePatch(`{"spec":{"size":1}}`)))
	f.writeAndVerifySkip(byApply)
	expect.Equal(t, "applies skipped after a change of another field", f.skipped, 1)
}

// The client applies "", then null, then "" again. It must send the last apply, in whichever way it
// has sent the null.
func TestApplyIsSentAfterAnotherWithAHiddenChange(t *testing.T) {
	withNull := choices{1}
	waysToApplyNull := map[string]func(*skipFixture){
		"with SkipUnchanged(false)": func(f *skipFixture) {
			must(f.t, f.apply(f.client, f.object(withNull), alwaysSend))
		},
		"with other options": func(f *skipFixture) {
			body, err := f.object(withNull).MarshalJSON()
			must(f.t, err)
			patch := client.RawPatch(types.ApplyPatchType, body)
			must(f.t, f.client.Patch(f.t.Context(), f.object(f.desired), patch,
				client.ForceOwnership, client.FieldValidation("Strict")))
		},
		"whose answer is lost": func(f *skipFixture) {
			f.loseAnswer.Store(true)
			err := f.apply(f.client, f.object(withNull), maySkip)
			expect.ErrorIs(f.t, "Apply", err, errAnswerLost)
		},
	}
	for name, applyNull := range waysToApplyNull {
		t.Run(name, func(t *testing.T) {
			f := newSkipFixture(t, apiutil.Typed, widgetHeader+`spec: {extra: {a: <""|null>}}`)
			f.repeatUntilSkipped(f.applyDesired)

			applyNull(f)
			f.repeatUntilSkipped(f.applyDesired)

			f.expectStoredEmptyString()
		})
	}
}

// An operator may be upgraded before its CustomResourceDefinition. The server drops the new fields
// only until then, so a write of such a field must never be skipped.
func TestWriteOfAnUnknownFieldIsSentAgain(t *testing.T) {
	f := newSkipFixture(t, apiutil.Unstructured, widgetHeader+`spec: {size: 1}`)
	patch := func(text string, opts ...client.PatchOption) error {
		return f.client.Patch(t.Context(), f.object(f.desired), skippablePatch(text), opts...)
	}
	f.repeatUntilSkipped(func() error { return patch(`{"spec":{"size":1}}`) })

	// The schema has no field spec.fresh.
	for _, validation := range []client.FieldValidation{"", "Warn", "Ignore"} {
		before := f.requests.Load()
		for range 3 {
			must(t, patch(`{"spec":{"fresh":"yes"}}`, validation))
		}
		if sent := f.requests.Load() - before; sent != 3 {
			t.Errorf("with the field validation %q, %d of 3 patches were sent", validation, sent)
		}
	}
}

// skippablePatch is a merge patch that can be skipped, unlike a RawPatch.
type skippablePatch string

func (skippablePatch) Type() types.PatchType                { return types.MergePatchType }
func (p skippablePatch) Data(client.Object) ([]byte, error) { return []byte(p), nil }
