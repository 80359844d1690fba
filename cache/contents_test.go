// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache_test

import (
	"errors"
	"strings"
	"testing"
	"testing/synctest"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/client/apiutil"
	"github.com/wherry-dev/wherry/internal/expect"
)

// KindContents.Packed says how the objects are actually stored, which the options alone do not
// decide. They count only while there is no object.
func TestContentsSayWhetherAKindIsPacked(t *testing.T) {
	inA, inB := configMap("a", "m"), configMap("b", "m")
	changeTypeInB := func(in any) (any, error) {
		if obj := in.(*corev1.ConfigMap); obj.Namespace == "b" {
			return &metav1.PartialObjectMetadata{ObjectMeta: obj.ObjectMeta}, nil
		}
		return in, nil
	}
	failInB := func(in any) (any, error) {
		if in.(metav1.Object).GetNamespace() == "b" {
			return nil, errors.New("broken")
		}
		return in, nil
	}
	packed := cache.Options{DefaultPacked: new(true)}
	decodedInB := cache.Options{DefaultPacked: new(true), DefaultNamespaces: map[string]cache.Config{"a": {}, "b": {Packed: new(false)}}}

	type objects = []map[string]any
	type testCase struct {
		opts    cache.Options
		form    apiutil.Form
		objects objects
		want    bool
	}
	tests := map[string]testCase{
		"typed":        {opts: packed, form: apiutil.Typed, objects: objects{inA}, want: true},
		"unstructured": {opts: packed, form: apiutil.Unstructured, objects: objects{inA}, want: true},
		"metadata":     {opts: packed, form: apiutil.Metadata, objects: objects{inA}, want: false},
		"turned off":   {opts: cache.Options{DefaultPacked: new(false)}, objects: objects{inA}, want: false},

		"a transform keeps the type": {
			opts: cache.Options{DefaultPacked: new(true), DefaultTransform: changeTypeInB}, objects: objects{inA}, want: true,
		},
		"a transform changes the type of all objects": {
			opts: cache.Options{DefaultPacked: new(true), DefaultTransform: changeTypeInB}, objects: objects{inB}, want: false,
		},
		"a transform changes the type of one object": {
			opts: cache.Options{DefaultPacked: new(true), DefaultTransform: changeTypeInB}, objects: objects{inA, inB}, want: false,
		},
		"an unreadable object does not count": {
			opts: cache.Options{DefaultPacked: new(true), DefaultTransform: failInB}, objects: objects{inA, inB}, want: true,
		},

		"one namespace is decoded":            {opts: decodedInB, objects: objects{inA, inB}, want: false},
		"only an empty namespace is decoded":  {opts: decodedInB, objects: objects{inA}, want: true},
		"no object, one namespace is decoded": {opts: decodedInB, want: false},
		"no object":                           {opts: packed, want: true},
		"no object, packing is off":           {opts: cache.Options{DefaultPacked: new(false)}, want: false},
	}
	runCases(t, tests, func(t *testing.T, tc testCase) {
		r := start(t, tc.opts, tc.objects...)
		r.informer(emptyConfigMap(tc.form))

		got := r.contents()[0]

		expect.Equal(t, "Objects", got.Objects, len(tc.objects))
		expect.Equal(t, "Packed", got.Packed, tc.want)
		expect.Equal(t, "NotPacked has a reason", got.NotPacked != "", !tc.want)
	})
}

func TestContentsSayHowManyObjectsArePackedAndWhyNotAll(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		withValue := func(name string, size int) map[string]any {
			return object(widgetKind, "a", name, map[string]any{"value": strings.Repeat("x", size)})
		}
		r := start(t, withPlainWidgets(), withValue("small", 1), withValue("text", 3000), withValue("text2", 3000), withValue("large", 20_000))
		r.informer(&plainWidget{})

		got := r.contents()[0]
		expect.Equal(t, "PackedObjects", got.PackedObjects, 1)
		expect.Equal(t, "NotPacked", got.NotPacked, "larger than 16 KiB; mostly text")

		for _, name := range []string{"text", "text2", "large"} {
			r.server.Put(withValue(name, 1))
		}
		synctest.Wait()

		got = r.contents()[0]
		expect.Equal(t, "PackedObjects after all have shrunk", got.PackedObjects, 4)
		expect.Equal(t, "NotPacked after all have shrunk", got.NotPacked, "")
	})
}
