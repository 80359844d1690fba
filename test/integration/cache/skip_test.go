// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache_test

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/apiutil"
)

var (
	skipSeed   = flag.Uint64("skip.seed", 1, "seed of TestSkippedWritesChangeNothing")
	skipWrites = flag.Int("skip.writes", 500,
		"how many skipped writes TestSkippedWritesChangeNothing checks without -short")
)

// With SkipUnchangedWrites, a client may only skip a write that would change nothing. For each of
// skipTemplates, an operator writes random objects while other clients interfere. Each skipped
// write is then sent after all, and the server must give the same result. To repeat a run, pass
// -args -skip.seed=N.
func TestSkippedWritesChangeNothing(t *testing.T) {
	wantSkips := *skipWrites
	if testing.Short() {
		wantSkips = 120
	}
	forms := []apiutil.Form{apiutil.Typed, apiutil.Unstructured}
	skipsPerSubtest := wantSkips / (len(forms) * len(skipTemplates))
	maxSteps := wantSkips

	skippedAfterRestart := 0
	for i, template := range skipTemplates {
		for j, form := range forms {
			t.Run(fmt.Sprintf("template %d, typed %v", i, form == apiutil.Typed), func(t *testing.T) {
				f := newSkipFixture(t, form, template)
				f.random = rand.New(rand.NewPCG(*skipSeed, uint64(i*len(forms)+j)))
				f.desired = randomChoices(f.random)

				for steps := 0; f.skipped <= skipsPerSubtest; steps++ {
					if steps > maxSteps {
						t.Fatalf("only %d writes were skipped in %d steps", f.skipped, steps)
					}
					f.disturb()
					f.reconcile()
				}
				skippedAfterRestart += f.skippedAfterRestart
			})
		}
	}

	// A new client remembers no writes, and must decide from managedFields. That must be covered
	// too.
	if want := wantSkips / 40; skippedAfterRestart < want {
		t.Errorf("%d applies were skipped after a restart, want at least %d", skippedAfterRestart, want)
	}
}

// similar returns the desired choices with one drawn again, because near misses are the hard cases.
func (f *skipFixture) similar() choices {
	c := f.desired
	positions := strings.Count(skipMetadata+f.template, "<")
	c[f.random.IntN(positions)] = f.random.IntN(choiceRange)
	return c
}

// disturb makes a random change as another client, or changes what the operator wants. Errors are
// ignored, because a refused write leaves a state that is as good to test as any other.
func (f *skipFixture) disturb() {
	ctx, other := f.t.Context(), f.object(f.similar())
	merge := func(text string) {
		_ = live.Patch(ctx, other, client.RawPatch(types.MergePatchType, []byte(text)))
	}
	switch f.random.IntN(10) {
	case 0, 1:
		_ = f.apply(client.WithFieldOwner(live, "other"), other, alwaysSend)
	case 2:
		_ = live.Patch(ctx, other, client.Merge)
	case 3: // an earlier version of the operator
		_ = f.apply(client.WithFieldOwner(live, "operator"), other, alwaysSend)
	case 4: // resets managedFields
		merge(`{"metadata":{"managedFields":[{}]}}`)
	case 5:
		merge(`{"metadata":{"finalizers":null}}`)
		_ = live.Delete(ctx, other)
	case 6: // a field that the operator does not set
		merge(fmt.Sprintf(`{"metadata":{"annotations":{"n":"%d"}}}`, f.random.Int()))
	case 7:
		f.desired = randomChoices(f.random)
	case 8:
		f.desired = f.similar()
	}
	if f.random.IntN(2) == 0 {
		f.restartClient()
	}
}

// backdateManagedFields makes the entries of managedFields an hour older. Their times have whole
// seconds, so that a write which renews one would seem to change nothing in this quick test.
func (f *skipFixture) backdateManagedFields() {
	obj := f.awaitCached()
	before, entries := f.inForm(obj), obj.GetManagedFields()
	for n, entry := range entries {
		if entry.Time != nil {
			entries[n].Time = new(metav1.NewTime(entry.Time.Add(-time.Hour)))
		}
	}
	obj.SetManagedFields(entries)
	must(f.t, live.Patch(f.t.Context(), obj, client.MergeFrom(before)))
}

// reconcile makes the same write twice, so that the second one can usually be skipped.
func (f *skipFixture) reconcile() {
	if f.random.IntN(3) == 0 {
		f.backdateManagedFields()
	}
	style := min(f.random.IntN(8), byApply) // six of eight are applies
	f.writeAndVerifySkip(style)
	f.writeAndVerifySkip(style)
}

// Some applies change nothing but the time in managedFields, and so nothing at all until the next
// second. The client must not conclude from this that it can skip them.
func TestApplyIsJudgedInTheNextSecond(t *testing.T) {
	tests := map[string]struct {
		template string
		mustSkip bool // at least once
	}{
		"empty labels": {template: `metadata: {name: one, labels: {}},
			apiVersion: example.com/v1, kind: Widget, spec: {size: 1}`},
		"empty status": {template: widgetHeader + `spec: {size: 1}, status: {}`},
		"stringData": {
			template: `metadata: {name: one}, apiVersion: v1, kind: Secret, stringData: {a: a}`,
			mustSkip: true,
		},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := newSkipFixture(t, apiutil.Unstructured, test.template)

			for range 3 {
				for range 3 {
					f.writeAndVerifySkip(byApply)
				}
				time.Sleep(time.Second) // for the server's clock
			}

			if test.mustSkip && f.skipped == 0 {
				t.Error("the apply is never skipped")
			}
		})
	}
}

// The server adds a default apiVersion to a fieldRef. A new client must still see that the same
// apply changes nothing.
func TestApplyWithAFieldRefIsSkipped(t *testing.T) {
	f := newSkipFixture(t, apiutil.Typed, deploymentTemplate)
	f.desired = choices{11: 2} // the last choice is env, and its third alternative has the fieldRef
	must(t, f.applyDesired())
	if cached := f.awaitCached(); !strings.Contains(fmt.Sprint(cached), "metadata.name") {
		t.Fatalf("there is no fieldRef in %v", cached)
	}

	// After a plain list, the watch may not be open yet.
	eventually(t, timeout, "the apply is skipped after a restart", func() bool {
		f.restartClient()
		must(t, f.applyDesired())
		return f.requests.Load() == 0
	})
}
