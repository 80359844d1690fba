// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache_test

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/client-go/rest"
	toolscache "k8s.io/client-go/tools/cache"

	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/apiutil"
	"github.com/wherry-dev/wherry/client/servertest"
	"github.com/wherry-dev/wherry/internal/expect"
)

// These tests check how Options are validated and combined. A form is the way in which a kind is
// read: typed, unstructured or as metadata. prepare creates a cache without starting it.

// levels has the four places for settings of ConfigMaps in the namespace "a", the weakest first.
type levels struct{ defaults, namespace, kind, kindInNamespace cache.Config }

func (l levels) options() cache.Options {
	return cache.Options{
		DefaultLabelSelector:         l.defaults.LabelSelector,
		DefaultFieldSelector:         l.defaults.FieldSelector,
		DefaultTransform:             l.defaults.Transform,
		DefaultUnsafeDisableDeepCopy: l.defaults.UnsafeDisableDeepCopy,
		DefaultPacked:                l.defaults.Packed,
		DefaultEnableWatchBookmarks:  l.defaults.EnableWatchBookmarks,
		SyncPeriod:                   l.defaults.SyncPeriod,
		DefaultNamespaces:            map[string]cache.Config{"a": l.namespace},
		ByObject: forConfigMaps(cache.ByObject{
			Label:                 l.kind.LabelSelector,
			Field:                 l.kind.FieldSelector,
			Transform:             l.kind.Transform,
			UnsafeDisableDeepCopy: l.kind.UnsafeDisableDeepCopy,
			Packed:                l.kind.Packed,
			EnableWatchBookmarks:  l.kind.EnableWatchBookmarks,
			SyncPeriod:            l.kind.SyncPeriod,
			Namespaces:            map[string]cache.Config{"a": l.kindInNamespace},
		}),
	}
}

// These two configs differ in every setting.
var (
	winning = cache.Config{
		LabelSelector:         selector("!x"),
		FieldSelector:         nameSelector("m"),
		Transform:             replaceLabelsWithData,
		UnsafeDisableDeepCopy: new(true),
		Packed:                new(true),
		EnableWatchBookmarks:  new(false),
		SyncPeriod:            new(10 * time.Second),
	}
	losing = cache.Config{
		LabelSelector:         labels.Everything(),
		FieldSelector:         fields.Everything(),
		Transform:             identityTransform,
		UnsafeDisableDeepCopy: new(false),
		Packed:                new(false),
		EnableWatchBookmarks:  new(true),
		SyncPeriod:            new(time.Hour),
	}
)

// Every setting works at every level, and overrides the weaker levels.
func TestEachSettingAppliesAtEachLevel(t *testing.T) {
	tests := map[string]levels{
		"defaults":            {defaults: winning},
		"DefaultNamespaces":   {defaults: losing, namespace: winning},
		"ByObject":            {defaults: losing, namespace: losing, kind: winning},
		"ByObject.Namespaces": {defaults: losing, namespace: losing, kind: losing, kindInNamespace: winning},
	}
	runCases(t, tests, func(t *testing.T, settings levels) {
		readLog := logged()
		opts := settings.options()
		r := start(t, opts, configMap("a", "m", data("k", "v")))
		expect.Equal(t, "log", readLog(), "")

		// New must have copied the maps, so clearing them has no effect.
		clear(opts.DefaultNamespaces)
		for _, byObject := range opts.ByObject {
			clear(byObject.Namespaces)
		}

		// LabelSelector and FieldSelector
		r.server.RefuseInitialEvents() // so that the informer sends a list request
		var events *eventLog
		got := r.costOf(func() { events = r.recordEvents(&corev1.ConfigMap{}) })
		expect.Equal(t, "first list", got, cost{Lists: []string{"namespace=a !x metadata.name=m"}})

		// SyncPeriod
		time.Sleep(15 * time.Second)
		r.wantEvents(events, "initial m", "update m")

		// EnableWatchBookmarks
		requests := r.server.Requests()
		watch := requests[len(requests)-1]
		expect.Equal(t, "allowWatchBookmarks", watch.Query.Get("allowWatchBookmarks"), "")

		// Transform, UnsafeDisableDeepCopy and Packed
		r.get("a", "m").Labels["shared"] = "yes"
		expect.Equal(t, "labels", r.get("a", "m").Labels, map[string]string{"k": "v", "shared": "yes"})
		expect.Equal(t, "packed", cache.Packed(r.cache, &corev1.ConfigMap{}), true)
	})
}

// oneOfThreeLabelled has three ConfigMaps, of which only a/m1 has the label x=1.
var oneOfThreeLabelled = []map[string]any{
	configMap("a", "m1", labelled("x", "1")), configMap("a", "m2"), configMap("b", "m3"),
}

func TestSettingsOfOneFormApplyToAll(t *testing.T) {
	runForEachForm(t, func(t *testing.T, configured apiutil.Form) {
		byObject := map[client.Object]cache.ByObject{emptyConfigMap(configured): {Label: selector("x")}}
		r := start(t, cache.Options{ByObject: byObject}, oneOfThreeLabelled...)

		for _, form := range everyForm {
			_, list := inForm(form)
			r.must(r.client.List(t.Context(), list))
			expect.Equal(t, form.String()+" keys", keysOf(t, list), []string{"a/m1"})
		}
		expect.Equal(t, "watches", r.server.Count("WATCH"), 2) // metadata comes from the typed objects
	})
}

// With its own entry in ByObject, metadata is not limited by the selector of the typed objects.
func TestMetadataHasItsOwnSettings(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		metadata := emptyConfigMap(apiutil.Metadata)
		byObject := map[client.Object]cache.ByObject{
			&corev1.ConfigMap{}: {Label: selector("x=1")},
			metadata:            {},
		}
		r := start(t, cache.Options{ByObject: byObject}, oneOfThreeLabelled...)

		r.wantListed([]string{"a/m1"})
		r.must(r.client.Get(t.Context(), key("a", "m2"), metadata))
	})
}

// The keys of ByObject are pointers, so a kind can appear twice. That works, but is logged.
func TestKindTwiceInByObject(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		readLog := logged()
		byObject := map[client.Object]cache.ByObject{
			&corev1.ConfigMap{}: {Label: selector("x=1")},
			&corev1.ConfigMap{}: {Label: selector("x=1")},
		}

		r := start(t, cache.Options{ByObject: byObject}, oneOfThreeLabelled...)

		r.wantListed([]string{"a/m1"})
		expect.Contains(t, "log", readLog(), "twice")
	})
}

// In a List across namespaces, UnsafeDisableDeepCopy applies only to the namespace that sets it.
func TestEachNamespaceDecidesOnCopies(t *testing.T) {
	tests := map[string]string{"first namespace": "a", "last namespace": "b"}
	runCases(t, tests, func(t *testing.T, withoutCopies string) {
		namespaces := namespaceSet("a", "b")
		namespaces[withoutCopies] = cache.Config{UnsafeDisableDeepCopy: new(true)}
		r := start(t, cache.Options{DefaultNamespaces: namespaces},
			configMap("a", "m", data("k", "v")), configMap("b", "m", data("k", "v")))

		var list corev1.ConfigMapList
		r.must(r.client.List(t.Context(), &list))

		expect.Equal(t, "listed objects", len(list.Items), 2)
		for _, item := range list.Items {
			item.Data["k"] = "changed"
			shared := r.get(item.Namespace, "m").Data["k"] == "changed"
			expect.Equal(t, "data is shared in "+item.Namespace, shared, item.Namespace == withoutCopies)
		}
	})
}

// A setting in ByObject replaces the same one in DefaultNamespaces. Users may expect both to apply,
// so that is logged.
func TestOnlyTheSameSettingIsLoggedAsOverridden(t *testing.T) {
	namespaceSettings := map[string]cache.Config{
		"label":     {LabelSelector: selector("x")},
		"field":     {FieldSelector: fields.Everything()},
		"transform": {Transform: identityTransform},
	}
	kindSettings := map[string]cache.ByObject{
		"label":     {Label: selector("x")},
		"field":     {Field: fields.Everything()},
		"transform": {Transform: identityTransform},
	}
	for ofKind, byObject := range kindSettings {
		for ofNamespace, config := range namespaceSettings {
			readLog := logged()

			prepare(t, cache.Options{
				DefaultNamespaces: map[string]cache.Config{"a": config, "b": config},
				ByObject:          forConfigMaps(byObject),
			})

			want := 0
			if ofKind == ofNamespace {
				want = 2 // one for each namespace
			}
			got := strings.Count(readLog(), "ByObject overrides")
			expect.Equal(t, "log entries for "+ofKind+" over "+ofNamespace, got, want)
		}
	}
}

// Metadata is usually read from cached typed objects. If those may have been changed, it needs an
// informer of its own.
func TestMetadataIsNotReadFromTransformedObjects(t *testing.T) {
	transform := replaceLabelsWithData
	type testCase struct {
		opts          cache.Options
		setOnInformer bool
	}
	tests := map[string]testCase{
		"default": {opts: cache.Options{DefaultTransform: transform}},
		"in one namespace": {opts: cache.Options{
			DefaultNamespaces: map[string]cache.Config{"a": {}, "b": {Transform: transform}},
		}},
		"in selected namespaces": {
			opts: cache.Options{DefaultTransform: transform, NamespaceSelector: selector("managed")},
		},
		"NewInformer":  {opts: cache.Options{NewInformer: toolscache.NewSharedIndexInformer}},
		"SetTransform": {setOnInformer: true},
	}
	runCases(t, tests, func(t *testing.T, tc testCase) {
		r := prepare(t, tc.opts,
			labelledNamespace("b", "managed=yes"), configMap("b", "m", labelled("x", "1")))
		r.informer(&corev1.ConfigMap{})
		if tc.setOnInformer {
			r.must(r.sharedInformer(&corev1.ConfigMap{}).SetTransform(transform))
		}
		r.start()
		metadata := emptyConfigMap(apiutil.Metadata)

		r.must(r.client.Get(t.Context(), key("b", "m"), metadata))

		expect.Equal(t, "labels", metadata.GetLabels(), map[string]string{"x": "1"})
		expect.Equal(t, "cached forms", len(r.contents()), 2)

		// KeepsWhole reports whether the cache holds the objects as the server sent them.
		const asUnstructured = false
		expect.Equal(t, "KeepsWhole", r.extended().KeepsWhole(configMapKind, asUnstructured, "b"), false)
	})
}

func TestNewChecksItsArguments(t *testing.T) {
	server := servertest.New()
	wantNewError := func(what string, config *rest.Config, opts cache.Options, want string) {
		t.Helper()
		_, err := cache.New(config, opts)
		expect.Contains(t, "error for "+what, fmt.Sprint(err), want)
	}

	badCA := &rest.Config{Host: "https://127.0.0.1"}
	badCA.CAData = []byte("no PEM")
	badHost := &rest.Config{Host: "127.0.0.1/path"}
	wantNewError("a nil config", nil, cache.Options{}, "must not be nil")
	wantNewError("an invalid CA", badCA, cache.Options{}, "root certificates")
	wantNewError("an invalid host", badHost, cache.Options{}, "host must be a URL")

	opts := cache.Options{ByObject: map[client.Object]cache.ByObject{&unstructured.Unstructured{}: {}}}
	wantNewError("an object without a kind", server.Config(), opts, "options by object")

	inTwoNamespaces := cache.ByObject{Namespaces: namespaceSet("a", "b")}
	brokenMapper := mapperWith(func() error { return errBroken })
	opts = cache.Options{Mapper: brokenMapper, ByObject: forConfigMaps(inTwoNamespaces)}
	wantNewError("failing discovery", server.Config(), opts, errBroken.Error())

	nodeMetadata := &metav1.PartialObjectMetadata{TypeMeta: metav1.TypeMeta{APIVersion: "v1", Kind: "Node"}}
	for range 50 { // no valid entry may hide the invalid one, in any order of map iteration
		opts = cache.Options{Mapper: server.Mapper(), ByObject: map[client.Object]cache.ByObject{
			&corev1.Secret{}:    inTwoNamespaces, // not installed, which is allowed
			&corev1.ConfigMap{}: inTwoNamespaces,
			nodeMetadata:        {},
			&corev1.Node{}:      inTwoNamespaces,
		}}
		wantNewError("Nodes in namespaces", server.Config(), opts, "Node, which has no namespaces")
	}
}
