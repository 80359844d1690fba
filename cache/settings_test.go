// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache_test

import (
	"cmp"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/rest"
	toolscache "k8s.io/client-go/tools/cache"

	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/apiutil"
	"github.com/wherry-dev/wherry/client/servertest"
	"github.com/wherry-dev/wherry/internal/expect"
)

func byConfigMap(by cache.ByObject) map[client.Object]cache.ByObject {
	return map[client.Object]cache.ByObject{cm("", ""): by}
}

// atEachLevel returns options that have a config at each of the four levels, the weakest first.
func atEachLevel(c [4]cache.Config) cache.Options {
	return cache.Options{
		DefaultLabelSelector: c[0].LabelSelector, DefaultFieldSelector: c[0].FieldSelector, DefaultTransform: c[0].Transform,
		DefaultUnsafeDisableDeepCopy: c[0].UnsafeDisableDeepCopy, DefaultPacked: c[0].Packed,
		DefaultEnableWatchBookmarks: c[0].EnableWatchBookmarks, SyncPeriod: c[0].SyncPeriod,
		DefaultNamespaces: map[string]cache.Config{"a": c[1]},
		ByObject: byConfigMap(cache.ByObject{
			Label: c[2].LabelSelector, Field: c[2].FieldSelector, Transform: c[2].Transform,
			Packed: c[2].Packed, EnableWatchBookmarks: c[2].EnableWatchBookmarks, SyncPeriod: c[2].SyncPeriod,
			Namespaces: map[string]cache.Config{"a": c[3]}, UnsafeDisableDeepCopy: c[2].UnsafeDisableDeepCopy,
		}),
	}
}

func TestEachSettingAppliesAtEachLevel(t *testing.T) {
	wins := cache.Config{
		LabelSelector: selector("!x"), FieldSelector: fields.OneTermEqualSelector("metadata.name", "m"), Transform: dataAsLabels,
		UnsafeDisableDeepCopy: new(true), Packed: new(true), EnableWatchBookmarks: new(false), SyncPeriod: new(10 * time.Second),
	}
	loses := cache.Config{
		LabelSelector: labels.Everything(), FieldSelector: fields.Everything(), Transform: keepEverything,
		UnsafeDisableDeepCopy: new(false), Packed: new(false), EnableWatchBookmarks: new(true), SyncPeriod: new(time.Hour),
	}

	for name, configs := range map[string][4]cache.Config{
		"defaults":              {wins},
		"DefaultNamespaces":     {loses, wins},
		"ByObject":              {loses, loses, wins},
		"namespace of ByObject": {loses, loses, loses, wins},
	} {
		t.Run(name, func(t *testing.T) {
			within(t, func(t *testing.T) {
				log, opts := logged(), atEachLevel(configs)
				r := start(t, opts, configMap("a", "m", data("k", "v")))

				expect.Equal(t, "log", log(), "")

				clear(opts.DefaultNamespaces) // New has copied them
				for _, by := range opts.ByObject {
					clear(by.Namespaces)
				}
				r.server.RefuseInitialEvents()
				var h eventLog
				expect.Equal(t, "cost of the informer's start", r.costOf(func() { r.handle(r.informer(cm("", "")), h.handler()) }),
					cost{Wait: 0, Lists: []string{"namespace=a !x metadata.name=m"}})

				time.Sleep(15 * time.Second)
				expect.Equal(t, "events with one resync", h.take(), []string{"initial m", "update m"})
				expect.Equal(t, "allowWatchBookmarks", r.server.Requests()[r.server.Count("")-1].Query.Get("allowWatchBookmarks"), "")

				r.get("a", "m").Labels["shared"] = "yes"
				expect.Equal(t, "labels, transformed and not copied", r.get("a", "m").Labels, map[string]string{"k": "v", "shared": "yes"})
				expect.Equal(t, "packed", cache.Packed(r.cache, cm("", "")), true)
			})
		})
	}
}

func TestSettingsOfOneFormApplyToAll(t *testing.T) {
	for _, configured := range everyForm {
		t.Run(configured.String(), func(t *testing.T) {
			within(t, func(t *testing.T) {
				by := map[client.Object]cache.ByObject{newObject(configured, "", ""): {Label: selector("x")}}
				r := start(t, cache.Options{ByObject: by}, threeMaps...)

				for _, form := range everyForm {
					_, list := inForm(form)
					r.must(r.client.List(t.Context(), list))
					r.want(keysOf(t, list), "[a/m1]")
				}
				expect.Equal(t, "watches", r.server.Count("WATCH"), 2) // metadata is read from the typed objects
			})
		})
	}
}

func TestOnlyTheSameSettingIsLoggedAsOverridden(t *testing.T) {
	configs := map[string]cache.Config{
		"label": {LabelSelector: selector("x")}, "field": {FieldSelector: fields.Everything()},
		"transform": {Transform: keepEverything},
	}
	byObject := map[string]cache.ByObject{
		"label": {Label: selector("x")}, "field": {Field: fields.Everything()}, "transform": {Transform: keepEverything},
	}

	for ofObject, by := range byObject {
		for ofNamespace, c := range configs {
			log := logged()
			prepare(t, cache.Options{DefaultNamespaces: map[string]cache.Config{"a": c, "b": c}, ByObject: byConfigMap(by)})
			want := 0
			if ofObject == ofNamespace {
				want = 2 // one for each namespace
			}
			expect.Equal(t, fmt.Sprintf("entries for %s over %s", ofObject, ofNamespace), strings.Count(log(), "ByObject overrides"), want)
		}
	}
}

func TestMetadataIsNotReadFromTransformedObjects(t *testing.T) {
	for name, opts := range map[string]cache.Options{
		"default":      {DefaultTransform: dataAsLabels},
		"namespace":    {DefaultNamespaces: map[string]cache.Config{"a": {}, "b": {Transform: dataAsLabels}}},
		"selected":     {DefaultTransform: dataAsLabels, NamespaceSelector: selector("managed")},
		"NewInformer":  {NewInformer: toolscache.NewSharedIndexInformer},
		"SetTransform": {},
	} {
		t.Run(name, func(t *testing.T) {
			within(t, func(t *testing.T) {
				r := prepare(t, opts, tenant("b", "yes"), configMap("b", "m", labelled("x", "1")))
				r.informer(cm("", ""))
				if name == "SetTransform" {
					r.must(r.sharedInformer(cm("", "")).SetTransform(dataAsLabels))
				}
				r.start()
				metadata, _ := inForm(apiutil.Metadata)

				r.must(r.client.Get(t.Context(), key("b", "m"), metadata))

				r.want(metadata.GetLabels(), "map[x:1]")
				expect.Equal(t, "cached forms", len(r.contents()), 2)
				expect.Equal(t, "KeepsWhole", r.extended().KeepsWhole(configMapKind, false, "b"), false)
			})
		})
	}
}

func TestNewChecksItsArguments(t *testing.T) {
	r, inTwo := prepare(t, cache.Options{}), cache.ByObject{Namespaces: inAAndB.DefaultNamespaces}
	with := func(mapper meta.RESTMapper, by map[client.Object]cache.ByObject) error {
		return errorOf(cache.New(r.server.Config(), cache.Options{Mapper: mapper, ByObject: by}))
	}
	badCA := &rest.Config{Host: "https://127.0.0.1", TLSClientConfig: rest.TLSClientConfig{CAData: []byte("no PEM")}}
	r.wantErrors("must not be nil", errorOf(cache.New(nil, cache.Options{})))
	r.wantErrors("root certificates", errorOf(cache.New(badCA, cache.Options{})))
	r.wantErrors("host must be a URL", errorOf(cache.New(&rest.Config{Host: "127.0.0.1/path"}, cache.Options{})))
	r.wantErrors("options by object", with(nil, map[client.Object]cache.ByObject{&unstructured.Unstructured{}: {}}))
	r.wantErrors(errBroken.Error(), with(mapperWith(func() error { return errBroken }), byConfigMap(inTwo)))
	nodes := &metav1.PartialObjectMetadata{TypeMeta: metav1.TypeMeta{APIVersion: "v1", Kind: "Node"}}
	for range 50 { // the order is random; Secrets are not installed
		by := map[client.Object]cache.ByObject{&corev1.Secret{}: inTwo, cm("", ""): inTwo, nodes: {}, &corev1.Node{}: inTwo}
		r.wantErrors("Node, which has no namespaces", with(r.server.Mapper(), by))
	}
}

func TestRequestsFollowTheConfigAndTheHTTPClient(t *testing.T) {
	for _, agent := range []string{"", "mine"} {
		t.Run(fmt.Sprintf("UserAgent=%s", agent), func(t *testing.T) {
			within(t, func(t *testing.T) {
				r, other := prepare(t, cache.Options{}), servertest.New()
				config := r.server.Config()
				config.UserAgent, config.ContentType, config.AcceptContentTypes = agent, runtime.ContentTypeCBOR, runtime.ContentTypeCBOR
				for _, httpClient := range []*http.Client{nil, other.HTTPClient()} {
					var err error
					r.cache, err = cache.New(config, cache.Options{HTTPClient: httpClient, Mapper: r.server.Mapper()})
					r.must(err)
					r.start()
					r.informer(cm("", ""))
				}

				expect.Equal(t, "requests through the config", r.server.Count(""), 1)
				expect.Equal(t, "requests through the HTTP client", other.Count(""), 1)

				header := r.server.Requests()[0].Header
				expect.Equal(t, "User-Agent", header.Get("User-Agent"), cmp.Or(agent, rest.DefaultKubernetesUserAgent()))
				expect.Equal(t, "CBOR is in "+header.Get("Accept"), strings.Contains(header.Get("Accept"), "cbor"), false)
				expect.Equal(t, "UserAgent of the caller's config", config.UserAgent, agent)
			})
		})
	}
}
