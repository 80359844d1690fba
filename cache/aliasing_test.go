// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache_test

import (
	"bytes"
	"fmt"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	toolscache "k8s.io/client-go/tools/cache"

	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/internal/expect"
)

// handwritten is a custom resource whose methods take shortcuts that work with controller-runtime:
// its decoders keep their input without copying it, and DeepCopyInto expects an empty target.
// The cache must not corrupt such objects by reusing buffers or objects.
type handwritten struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata"`
	Values            map[string][]*aliasedJSON `json:"values,omitempty"`
	Text              aliasedText               `json:"text"`
}

// aliasedJSON and aliasedText keep the slice that they were decoded from.
type (
	aliasedJSON struct{ raw []byte }
	aliasedText struct{ raw []byte }
)

func (a aliasedJSON) MarshalJSON() ([]byte, error) { return a.raw, nil }
func (a aliasedText) MarshalText() ([]byte, error) { return a.raw, nil }

func (a *aliasedJSON) UnmarshalJSON(raw []byte) error {
	a.raw = raw
	return nil
}

func (a *aliasedText) UnmarshalText(raw []byte) error {
	a.raw = raw
	return nil
}

// DeepCopyInto leaves out.Values alone if h has none. The tests only use Values["k"][0].
func (h *handwritten) DeepCopyInto(out *handwritten) {
	out.TypeMeta = h.TypeMeta
	h.ObjectMeta.DeepCopyInto(&out.ObjectMeta)
	out.Text.raw = bytes.Clone(h.Text.raw)
	if values := h.Values["k"]; values != nil {
		out.Values = map[string][]*aliasedJSON{"k": {{raw: bytes.Clone(values[0].raw)}}}
	}
}

func (h *handwritten) DeepCopyObject() runtime.Object {
	out := &handwritten{}
	h.DeepCopyInto(out)
	return out
}

// handwrittenScheme registers handwritten as the Go type of the kind Widget.
func handwrittenScheme() *runtime.Scheme {
	scheme := runtime.NewScheme()
	scheme.AddKnownTypeWithName(widgetKind, &handwritten{})
	return scheme
}

// A packed object is stored encoded, and decoded for each read. The decoder's input must be neither
// the stored bytes nor a buffer that the next read reuses.
func TestDecoderMayKeepItsArgument(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const count = 120 // enough that the cache compresses the later ones
		uniqueText := func(i int) string { return strings.Repeat(fmt.Sprintf("%03d", i), 400) }
		var objects []map[string]any
		for i := range count {
			content := map[string]any{
				"values": map[string]any{"k": []any{uniqueText(i)}},
				"text":   uniqueText(i),
			}
			objects = append(objects, object(widgetKind, "a", fmt.Sprint(i), content))
		}
		r := start(t, cache.Options{Scheme: handwrittenScheme(), DefaultPacked: new(true)}, objects...)

		for _, round := range []string{"first read", "read after overwriting the first copies"} {
			copies := make([]handwritten, count)
			for i := range copies {
				r.must(r.cache.Get(t.Context(), key("a", fmt.Sprint(i)), &copies[i]))
			}

			for i, got := range copies {
				what := fmt.Sprintf("%s, object %d", round, i)
				rawJSON := got.Values["k"][0].raw
				expect.Equal(t, what+": JSON", string(rawJSON), strconv.Quote(uniqueText(i)))
				expect.Equal(t, what+": text", string(got.Text.raw), uniqueText(i))
				clear(rawJSON)
				clear(got.Text.raw)
			}
		}
	})
}

// If a caller reads two objects into the same variable, no field of the first may remain.
func TestGetClearsAUsedObject(t *testing.T) {
	runWithAndWithout(t, "packing", func(t *testing.T, packed bool) {
		oneValue := map[string]any{"values": map[string]any{"k": []any{1}}}
		r := start(t, cache.Options{Scheme: handwrittenScheme(), DefaultPacked: &packed},
			object(widgetKind, "a", "full", oneValue), object(widgetKind, "a", "empty"))

		// After several reads, the cache keeps a packed object decoded and uses DeepCopyInto.
		for range 20 {
			var reused handwritten
			r.must(r.cache.Get(t.Context(), key("a", "full"), &reused))
			expect.Equal(t, "values of the full object", len(reused.Values), 1)

			r.must(r.cache.Get(t.Context(), key("a", "empty"), &reused))
			expect.Equal(t, "values of the empty object", len(reused.Values), 0)
		}
	})
}

// An event handler receives the cache's own object. If it passes that to Get, clearing the target
// must not erase the source.
func TestGetIntoTheCachedObject(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := start(t, cache.Options{Scheme: handwrittenScheme(), DefaultPacked: new(false)},
			object(widgetKind, "a", "one", map[string]any{"text": "kept"}))
		added := make(chan *handwritten, 1)
		r.handle(r.informer(&handwritten{}), toolscache.ResourceEventHandlerFuncs{
			AddFunc: func(obj any) { added <- obj.(*handwritten) },
		})
		cached := <-added

		r.must(r.cache.Get(t.Context(), key("a", "one"), cached))

		expect.Equal(t, "text", string(cached.Text.raw), "kept")
	})
}
