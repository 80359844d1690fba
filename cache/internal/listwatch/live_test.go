// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package listwatch

import (
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/wherry-dev/wherry/cache/internal/ownwrites"
	"github.com/wherry-dev/wherry/cache/internal/store"
	"github.com/wherry-dev/wherry/client/apiutil"
)

func TestLiveListAsksForTheSelectionWithinTheScope(t *testing.T) {
	type row struct {
		scope     Scope
		selection ownwrites.Selection
		want      string
	}
	inB := fields.ParseSelectorOrDie("metadata.namespace=b")
	each(t, map[string]row{
		"one object":         {Scope{}, ownwrites.One("a", "n"), "namespaces/a/configmaps?fieldSelector=metadata.name=n"},
		"namespace by field": {Scope{Field: inB}, ownwrites.Selection{}, "namespaces/b/configmaps?fieldSelector=metadata.namespace=b"},
		"contradiction": {
			Scope{Namespace: "a", Field: inB}, ownwrites.Selection{}, "namespaces/a/configmaps?fieldSelector=metadata.namespace=b",
		},
		"outside the scope": {
			Scope{Field: inB}, ownwrites.One("a", "n"),
			"namespaces/b/configmaps?fieldSelector=metadata.name=n,metadata.namespace=a,metadata.namespace=b",
		},
		"labels": {Scope{Label: must(labels.Parse("a"))}, ownwrites.Selection{Labels: must(labels.Parse("b"))}, "configmaps?labelSelector=a,b"},
	}, func(t *testing.T, c row) {
		setup{scope: c.scope}.run(t, func(r *rig) {
			start := time.Now()
			_, err := r.List(r.t.Context(), c.selection, "", nil)
			equal(r, r.sent(), c.want+"&limit=500")
			equal(r, apierrors.IsTimeout(err), true)
			equal(r, time.Since(start), 30*time.Second)
		})
	})
}

func TestLiveListSharesUnchangedObjectsWithTheStore(t *testing.T) {
	for version, sameHistory := range map[string]bool{"7": true, "6": false} {
		setup{}.run(t, func(r *rig) {
			r.fill("7", object("a", "1"), object("b", "2"))
			r.answer(page(version, "next", object("a", "1")), page(version, "", object("b", "3"), object("c", "4")))
			got := map[string]ownwrites.Object{}
			equal(r, must(r.List(r.t.Context(), ownwrites.Selection{}, "7", got)), version)
			equal(r, r.sent(), "configmaps?limit=500 configmaps?continue=next&limit=500")
			equal(r, r.Status().LiveReads, 2)
			equal(r, store.VersionOf(got["ns/a"])+store.VersionOf(got["ns/b"])+store.VersionOf(got["ns/c"]), "134")
			equal(r, got["ns/a"] == r.Store().Get("ns/a"), sameHistory)
		})
	}
}

func TestWhichAnswersToWritesAreDecoded(t *testing.T) {
	const inJSON, inProtobuf = runtime.ContentTypeJSON, runtime.ContentTypeProtobuf
	type row struct {
		setup
		form                    apiutil.Form
		contentType, body, want string
	}
	text, binary := object("a", "7"), sealed(must(configMap("a").Marshal()))
	decoded := setup{scope: Scope{Packed: new(false)}}
	each(t, map[string]row{
		"protobuf":                  {setup{}, apiutil.Typed, inProtobuf, binary, "ns/a"},
		"JSON":                      {setup{}, apiutil.Unstructured, inJSON + "; charset=utf-8", text, "ns/a"},
		"CBOR":                      {setup{}, apiutil.Typed, runtime.ContentTypeCBOR, "", "no decoder"},
		"metadata for typed":        {setup{}, apiutil.Metadata, inJSON, text, "no decoder"},
		"metadata":                  {setup{example: &metav1.PartialObjectMetadata{}}, apiutil.Metadata, inJSON, text, "ns/a"},
		"protobuf for unstructured": {setup{example: &unstructured.Unstructured{}}, apiutil.Typed, inProtobuf, binary, "no decoder"},
		"type without protobuf":     {setup{example: &widget{}}, apiutil.Typed, inProtobuf, binary, "nil"},
		"another version":           {setup{gvk: configMapKind.GroupKind().WithVersion("v2")}, apiutil.Typed, inJSON, text, "no decoder"},
		"damaged envelope":          {decoded, apiutil.Typed, inProtobuf, binary + "\xff", "nil"},
		"damaged object":            {decoded, apiutil.Typed, inProtobuf, sealed([]byte{0xff}), "nil"},
	}, func(t *testing.T, c row) {
		r := must(c.newRig(t))
		switch decode := r.Decoder(configMapKind, c.form, c.contentType, []byte(c.body)); {
		case decode == nil:
			equal(r, "no decoder", c.want)
		case decode() == nil:
			equal(r, "nil", c.want)
		default:
			equal(r, store.KeyOf(decode()), c.want)
		}
	})
}

func TestVersionOfAServerWithoutFieldSelectors(t *testing.T) {
	const probe = "configmaps?fieldSelector=metadata.name=wherry-version-probe&limit=1"
	setup{clusterScoped: true}.run(t, func(r *rig) {
		r.fill("7")
		r.SuspectRestore()
		r.answer(failure(500), failure(400), failure(403))
		equal(r, codeOf(errorOf(r.LatestVersion(r.t.Context(), "7"))), 500)
		equal(r, r.sent(), probe)
		equal(r, codeOf(errorOf(r.LatestVersion(r.t.Context(), "7"))), 403)
		equal(r, r.sent(), probe+" configmaps?limit=1")
		equal(r, r.Status().Current, false)
		r.answer(failure(400), page("3", ""))
		equal(r, must(r.LatestVersion(r.t.Context(), "7")), "3")
		equal(r, r.Status().Current, true)
	})
}

func TestServerStateHasAllPagesUnlessTheStoreIsAsNew(t *testing.T) {
	setup{scope: Scope{Transform: relabel}}.run(t, func(r *rig) {
		a, b := Entry{"1", map[string]string{"app": "web"}}, Entry{"2", map[string]string{"app": "web"}}
		r.fill("7")
		for version, want := range map[string]map[string]Entry{"7": {"ns/a": a}, "8": {"ns/a": a, "ns/b": b}} {
			r.answer(page(version, "next", object("a", "1")), page(version, "", object("b", "2")))
			equal(r, must(r.ServerState(r.t.Context())), &State{version, want})
			equal(r, strings.Fields(r.sent()), []string{"configmaps?limit=500", "configmaps?continue=next&limit=500"}[:len(want)])
		}
	})
}

func TestServerStateEndsWithANewListOrAfterFourAttempts(t *testing.T) {
	setup{}.run(t, func(r *rig) {
		var calls sync.WaitGroup
		for range 2 {
			calls.Go(func() {
				state, err := r.ServerState(r.t.Context())
				if state != nil || err != nil {
					r.t.Errorf("got %v, %v after a new list", state, err)
				}
			})
		}
		synctest.Wait()
		r.fill("7")
		calls.Wait()
		start := time.Now()
		r.answer(failure(503), failure(503), failure(503), failure(500))
		equal(r, codeOf(errorOf(r.ServerState(r.t.Context()))), 500)
		equal(r, time.Since(start), 700*time.Millisecond)
	})
}
