// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache_test

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	toolscache "k8s.io/client-go/tools/cache"

	"github.com/wherry-dev/wherry/cache"
)

// careless is a custom resource whose methods are written by hand, and break rules that controller-runtime does not rely on.
type careless struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata"`
	Values            map[string][]*keptJSON `json:"values,omitempty"`
	Text              keptText               `json:"text"`
}

// keptJSON and keptText keep the argument of their decoder.
type (
	keptJSON struct{ raw []byte }
	keptText struct{ raw []byte }
)

func (k keptJSON) MarshalJSON() ([]byte, error) { return k.raw, nil }
func (k keptText) MarshalText() ([]byte, error) { return k.raw, nil }

func (k *keptJSON) UnmarshalJSON(raw []byte) error {
	k.raw = raw
	return nil
}

func (k *keptText) UnmarshalText(raw []byte) error {
	k.raw = raw
	return nil
}

// DeepCopyInto expects an empty object.
func (c *careless) DeepCopyInto(out *careless) {
	out.TypeMeta, out.Text.raw = c.TypeMeta, bytes.Clone(c.Text.raw)
	c.ObjectMeta.DeepCopyInto(&out.ObjectMeta)
	if values := c.Values["k"]; values != nil {
		out.Values = map[string][]*keptJSON{"k": {{bytes.Clone(values[0].raw)}}}
	}
}

func (c *careless) DeepCopyObject() runtime.Object {
	out := &careless{}
	c.DeepCopyInto(out)
	return out
}

func startCareless(t *testing.T, packed bool, objects ...map[string]any) *rig {
	scheme := runtime.NewScheme()
	scheme.AddKnownTypeWithName(widgetKind, &careless{})
	return start(t, cache.Options{Scheme: scheme, DefaultPacked: &packed}, objects...)
}

func (r *rig) getCareless(name string, into *careless) *careless {
	r.Helper()
	r.must(r.cache.Get(r.Context(), key("a", name), into))
	return into
}

func TestDecoderMayKeepItsArgument(t *testing.T) {
	within(t, func(t *testing.T) {
		const count = 120 // the later ones are compressed
		valueOf := func(n int) string { return strings.Repeat(fmt.Sprintf("%03d", n), 400) }
		var objects []map[string]any
		for n := range count {
			fields := map[string]any{"values": map[string]any{"k": []any{valueOf(n)}}, "text": valueOf(n)}
			objects = append(objects, object(widgetKind, "a", fmt.Sprint(n), fields))
		}
		r := startCareless(t, true, objects...)
		for range 2 { // the second time, after the caller has overwritten its copies
			var all []*careless
			for n := range count {
				all = append(all, r.getCareless(fmt.Sprint(n), &careless{}))
			}
			for n, c := range all {
				r.want(string(c.Values["k"][0].raw), `"`+valueOf(n)+`"`)
				r.want(string(c.Text.raw), valueOf(n))
				clear(c.Values["k"][0].raw)
				clear(c.Text.raw)
			}
		}
	})
}

func TestGetClearsAUsedObject(t *testing.T) {
	for _, packed := range []bool{false, true} {
		within(t, func(t *testing.T) {
			full := object(widgetKind, "a", "full", map[string]any{"values": map[string]any{"k": []any{1}}})
			r := startCareless(t, packed, full, object(widgetKind, "a", "empty"))
			for range 20 { // a packed object is then copied from a decoded one
				used := r.getCareless("full", &careless{})
				r.want(len(used.Values), 1)
				r.want(len(r.getCareless("empty", used).Values), 0)
			}
		})
	}
}

// An event handler gets the cache's own object, and may read into it.
func TestGetIntoTheCachedObject(t *testing.T) {
	within(t, func(t *testing.T) {
		r := startCareless(t, false, object(widgetKind, "a", "one", map[string]any{"text": "kept"}))
		stored := make(chan *careless, 1)
		r.handle(r.informer(&careless{}), toolscache.ResourceEventHandlerFuncs{AddFunc: func(obj any) { stored <- obj.(*careless) }})
		r.want(string(r.getCareless("one", <-stored).Text.raw), "kept")
	})
}
