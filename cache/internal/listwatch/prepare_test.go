// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package listwatch

import (
	"errors"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/watch"
	toolscache "k8s.io/client-go/tools/cache"

	"github.com/wherry-dev/wherry/cache/internal/store"
)

func relabel(in any) (any, error) {
	in.(metav1.Object).GetLabels()["app"] = "changed"
	return in, nil
}

// transformed runs a test for decoded objects and for packed ones, after the object ns/a was listed.
func transformed(t *testing.T, transform toolscache.TransformFunc, test func(r *rig, stored any)) {
	for _, pack := range []bool{false, true} {
		setup{scope: Scope{Transform: transform, Packed: &pack}}.run(t, func(r *rig) {
			r.t.Log("packed:", pack)
			r.fill("7", object("a", "7"))
			test(r, r.Store().Get("ns/a"))
		})
	}
}

func TestTransformCannotChangeKeyVersionOrKind(t *testing.T) {
	each(t, map[string]func(*corev1.ConfigMap){
		"namespace": func(c *corev1.ConfigMap) { c.Namespace = "" },
		"name":      func(c *corev1.ConfigMap) { c.Name = "" },
		"version":   func(c *corev1.ConfigMap) { c.ResourceVersion = "" },
		"kind":      func(c *corev1.ConfigMap) { c.Kind = "" },
	}, func(t *testing.T, change func(*corev1.ConfigMap)) {
		transformed(t, func(in any) (any, error) {
			out := in.(*corev1.ConfigMap).DeepCopy()
			change(out)
			return out, nil
		}, func(r *rig, stored any) {
			equal[any](r, must(store.Decoded(stored)), configMap("a"))
			equal(r, r.Status().ChangesLabels, false)
		})
	})
}

func TestResultOfAnotherTypeIsStoredAsItIs(t *testing.T) {
	for _, result := range []func() metav1.Object{
		func() metav1.Object { return &corev1.Secret{ObjectMeta: metadataOf("a", "7")} },
		func() metav1.Object { return new(metadataOf("a", "7")) }, // not a runtime.Object
	} {
		transformed(t, func(any) (any, error) { return result(), nil }, func(r *rig, stored any) {
			equal[any](r, must(store.Decoded(stored)), result())
		})
	}
}

func TestFailedTransformLeavesTheOriginalMetadata(t *testing.T) {
	for text, transform := range map[string]toolscache.TransformFunc{
		"broken":               func(in any) (any, error) { return must(relabel(in)), errBroken },
		"it returned nil":      func(any) (any, error) { return (*corev1.ConfigMap)(nil), nil },
		"it returned a string": func(any) (any, error) { return "", nil },
	} {
		transformed(t, transform, func(r *rig, stored any) {
			u := stored.(*store.Unreadable)
			equal(r, u.ObjectMeta, metadataOf("a", "7"))
			equal(r, u.TransformFailed, true)
			r.wantError(u.Err, "ConfigMap ns/a: the cache's transform failed: "+text)
			equal(r, errors.Is(u.Err, errBroken), text == "broken")
		})
	}
}

func TestObjectThatPackingWouldChangeStaysDecoded(t *testing.T) {
	setup{example: &widget{}, gvk: widgetKind, scope: Scope{Packed: new(true)}}.run(t, func(r *rig) {
		r.fill("7", object("a", "7", `,"parts":[]`))
		equal(r, must(store.Decoded(r.Store().Get("ns/a"))).(*widget).Parts, []string{})
	})
}

func TestObjectsThatDoNotFitTheirTypeAreSetAside(t *testing.T) {
	const misfit = `,"size":"large","data":1`
	for kind, s := range map[string]setup{isWidget: {example: &widget{}, gvk: widgetKind}, isConfigMap: {contentType: "application/json"}} {
		s.run(t, func(r *rig) {
			r.fill("7", object("c", "3", misfit), object("b", "2", misfit), object("fits", "4"), object("a", "1", misfit))
			all := r.Unreadables()
			versions := func() (joined string) {
				for _, u := range all {
					joined += u.GetResourceVersion()
				}
				return joined
			}
			equal(r, versions(), "123")
			r.retryTransform(r.t.Context())
			equal(r, r.sent(), "")
			r.fill("8")
			equal(r, versions(), "")
			event := r.pass(r.open(resumed), watch.Added, object("d", "9", kind, misfit))
			r.wantError(errorOf(store.Decoded(event.Object)), "ns/d")
			for _, withoutMetadata := range []string{object("", "9", misfit), `{"metadata":{"name":"a","labels":1}}`} {
				r.answer(page("9", "", withoutMetadata))
				r.wantError(errorOf(r.listAll(r.t.Context(), metav1.ListOptions{})), "decode the list")
			}
		})
	}
}

func TestKindIsListedAgainOnlyIfTheSameObjectCanBeTransformed(t *testing.T) {
	type row struct {
		transform toolscache.TransformFunc
		answer    answer
		want      watch.EventType
	}
	each(t, map[string]row{
		"works":         {unchanged, page("8", "", object("a", "7")), watch.Error},
		"still fails":   {failing, page("8", "", object("a", "7")), silent},
		"changed":       {unchanged, page("8", "", object("a", "8")), silent},
		"deleted":       {unchanged, page("8", ""), silent},
		"request fails": {unchanged, failure(500), silent},
	}, func(t *testing.T, c row) {
		transformed(t, failing, func(r *rig, _ any) {
			w := r.open(resumed)
			r.sent()
			equal(r, r.Informer().SetTransform(c.transform), nil)
			r.answer(c.answer)
			go r.retryTransforms(r.t.Context())
			advance(10 * time.Second)
			equal(r, r.sent(), "namespaces/ns/configmaps?fieldSelector=metadata.name=a")
			equal(r, next(w).Type, c.want)
		})
	})
}

func TestManagedFieldsAreStrippedFromEachForm(t *testing.T) {
	for _, example := range []runtime.Object{&corev1.ConfigMap{}, &unstructured.Unstructured{}} {
		for _, pack := range []bool{false, true} {
			setup{example: example, scope: Scope{Transform: StripManagedFields, Packed: &pack}}.run(t, func(r *rig) {
				r.fill("7", `{"metadata":{"name":"a","managedFields":[{"manager":"m"}]}}`)
				equal(r, must(store.Decoded(r.Store().Get("a"))).(metav1.Object).GetManagedFields(), nil)
			})
		}
	}
}
