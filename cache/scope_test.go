// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache_test

import (
	"fmt"
	"net/url"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/apiutil"
	"github.com/wherry-dev/wherry/client/servertest"
)

func selector(text string) labels.Selector {
	s, err := labels.Parse(text)
	if err != nil {
		panic(err)
	}
	return s
}

// The order of precedence is: the kind's namespace, the kind, the default namespace, the defaults.
func TestPrecedence(t *testing.T) {
	within(t, func(t *testing.T) {
		opts := cache.Options{
			DefaultLabelSelector: selector("level=default"), DefaultFieldSelector: fields.OneTermNotEqualSelector("metadata.name", "default"),
			DefaultNamespaces: map[string]cache.Config{"a": {LabelSelector: selector("level=ns"), EnableWatchBookmarks: new(false)}, "b": {}},
			ByObject: map[client.Object]cache.ByObject{
				&corev1.ConfigMap{}: {
					Label:      selector("level=kind"),
					Namespaces: map[string]cache.Config{"a": {LabelSelector: selector("level=kind-ns")}, "c": {FieldSelector: fields.Everything()}},
				},
				&corev1.Event{}: {Label: selector("level=kind")},
				&corev1.Node{}:  {Field: fields.OneTermNotEqualSelector("metadata.name", "node")},
			},
		}
		r := start(t, opts)
		r.server.RefuseInitialEvents()
		for _, list := range []client.ObjectList{&corev1.ConfigMapList{}, &corev1.EventList{}, &corev1.PodList{}, &corev1.NodeList{}} {
			r.must(r.client.List(t.Context(), list))
		}
		time.Sleep(time.Second)
		var got []string
		for _, q := range r.server.Requests() {
			if q.Verb == servertest.Watch && q.Query.Get("sendInitialEvents") == "" {
				got = append(got, fmt.Sprintf("%s %s|%s|%s|%s", q.Resource, q.Namespace, show(q.Query, "labelSelector"), show(q.Query, "fieldSelector"), show(q.Query, "allowWatchBookmarks")))
			}
		}
		r.want(strings.Join(sorted(got), "\n"), strings.Join([]string{
			"configmaps a|level=kind-ns|metadata.name!=default|",
			"configmaps c|level=kind||true",
			"events a|level=kind|metadata.name!=default|",
			"events b|level=kind|metadata.name!=default|true",
			"nodes |level=default|metadata.name!=node|true",
			"pods a|level=ns|metadata.name!=default|",
			"pods b|level=default|metadata.name!=default|true",
		}, "\n"))
		r.want(len(opts.DefaultNamespaces), 2) // options are never changed
	})
}

func show(query url.Values, name string) string { return query.Get(name) }

func TestNamespacesForClusterScopedKind(t *testing.T) {
	s := servertest.New()
	_, err := cache.New(s.Config(), cache.Options{HTTPClient: s.HTTPClient(), Mapper: s.Mapper(),
		ByObject: map[client.Object]cache.ByObject{&corev1.Node{}: {Namespaces: map[string]cache.Config{"a": {}}}}})
	if err == nil || !strings.Contains(err.Error(), "Node") {
		t.Fatalf("got %v", err)
	}
}

var threeMaps = []map[string]any{configMap("a", "m1", labelled("x", "1")), configMap("a", "m2"), configMap("b", "m3")}

// A read of a namespace that is not cached fails, but not with a NotFound error.
func TestNamespaceNotCached(t *testing.T) {
	for _, form := range everyForm {
		within(t, func(t *testing.T) {
			r := start(t, cache.Options{DefaultNamespaces: map[string]cache.Config{"a": {}}}, threeMaps...)
			obj, list := inForm(form)
			r.must(r.client.List(t.Context(), list))
			r.want(keysOf(t, list), "[a/m1 a/m2]")
			for _, err := range []error{
				r.client.Get(t.Context(), key("b", "m3"), obj), r.client.List(t.Context(), list, client.InNamespace("b")),
			} {
				if err == nil || apierrors.IsNotFound(err) || !strings.Contains(err.Error(), "unknown namespace") {
					t.Errorf("got %v", err)
				}
			}
		})
	}
}

// All namespaces are cached, and one or two of them have their own selector.
func TestNamespaceWithItsOwnSelector(t *testing.T) {
	for _, second := range []bool{false, true} {
		for _, form := range everyForm {
			within(t, func(t *testing.T) {
				namespaces := map[string]cache.Config{"a": {LabelSelector: selector("x=1")}, cache.AllNamespaces: {}}
				if second {
					namespaces["b"] = cache.Config{}
				}
				r := start(t, cache.Options{DefaultNamespaces: namespaces}, threeMaps...)
				obj, list := inForm(form)
				listed := func(opts ...client.ListOption) []string {
					t.Helper()
					r.must(r.client.List(t.Context(), list, opts...))
					return keysOf(t, list)
				}
				r.want(listed(), "[a/m1 b/m3]")
				r.want(listed(client.InNamespace("a")), "[a/m1]")
				r.want(listed(client.InNamespace("b")), "[b/m3]")
				r.want(apierrors.IsNotFound(r.client.Get(t.Context(), key("a", "m2"), obj)), true)
				r.must(r.client.Get(t.Context(), key("b", "m3"), obj))

				var h eventLog
				registration := r.handle(r.informer(obj), h.handler())
				r.want(sorted(h.take()), "[initial m1 initial m3]")
				r.want(registration.HasSynced(), true)
				r.server.Put(configMap("c", "m4"))
				r.server.Put(configMap("a", "m5", labelled("x", "1")))
				r.server.Put(configMap("a", "m6"))
				r.server.Put(configMap("a", "m1"))
				r.want(sorted(h.take()), "[add m4 add m5 delete m1]")

				r.want(listed(client.Limit(2)), "[a/m5 b/m3]") // pages run over all informers in one order
				r.want(listed(client.Limit(2), client.Continue(list.GetContinue())), "[c/m4]")
				r.want(list.GetContinue(), "")

				r.server.Hold("configmaps")
				r.must(r.client.Create(t.Context(), cm("a", "unlabelled")), r.client.Create(t.Context(), cm("d", "fresh")))
				r.want(listed(), "[a/m5 b/m3 c/m4 d/fresh]")
				r.wantAllConfirmed()
			})
		}
	}
}

// Reads of a cluster-scoped kind ignore the namespace.
func TestReadClusterScopedKindInNamespace(t *testing.T) {
	kind := schema.GroupVersionKind{Group: "rbac.authorization.k8s.io", Version: "v1", Kind: "ClusterRole"}
	for _, namespaces := range []map[string]cache.Config{nil, {"a": {}, "b": {}}} {
		for _, form := range everyForm {
			within(t, func(t *testing.T) {
				r := prepare(t, cache.Options{DefaultNamespaces: namespaces}, object(kind, "", "one", labelled("t", "x")), object(kind, "", "two"))
				obj, list := client.Object(&rbacv1.ClusterRole{}), client.ObjectList(&rbacv1.ClusterRoleList{})
				switch form {
				case apiutil.Unstructured:
					obj, list = ofKind(&unstructured.Unstructured{}, &unstructured.UnstructuredList{}, kind)
				case apiutil.Metadata:
					obj, list = ofKind(&metav1.PartialObjectMetadata{}, &metav1.PartialObjectMetadataList{}, kind)
				}
				r.must(r.cache.IndexField(t.Context(), obj, "t", func(o client.Object) []string { return []string{o.GetLabels()["t"]} }))
				r.start()
				for name, reader := range map[string]client.Reader{"cached": r.client, "namespaced": client.NewNamespacedClient(r.client, "a"), "live": r.live} {
					r.must(reader.Get(t.Context(), key("a", "one"), obj))
					r.must(reader.List(t.Context(), list, client.InNamespace("a")))
					r.want(keysOf(t, list), "[one two]")
					r.must(reader.List(t.Context(), list, client.InNamespace("a"), client.MatchingLabels{"t": "x"}))
					r.want(keysOf(t, list), "[one]")
					if name != "live" { // the server has no such index
						r.must(reader.List(t.Context(), list, client.InNamespace("a"), client.MatchingFields{"t": "x"}))
						r.want(keysOf(t, list), "[one]")
					}
				}
				r.must(r.client.Delete(t.Context(), obj)) // own writes too
				r.want(apierrors.IsNotFound(r.client.Get(t.Context(), key("a", "one"), obj)), true)
			})
		}
	}
}

// Metadata is read from typed objects if they are cached. For handlers and indexes it gets an informer of its own, and keeps it.
func TestMetadataInformers(t *testing.T) {
	for _, typedFirst := range []bool{true, false} {
		within(t, func(t *testing.T) {
			r := start(t, cache.Options{}, configMap("a", "m", labelled("x", "1"), data("k", "v")))
			if typedFirst {
				r.list()
			}
			obj, list := inForm(apiutil.Metadata)
			r.must(r.client.List(t.Context(), list))
			r.want(r.server.Count("WATCH configmaps"), 1)
			informer := r.informer(obj)
			r.must(r.cache.IndexField(t.Context(), obj, "x", func(o client.Object) []string {
				return []string{o.(*metav1.PartialObjectMetadata).Labels["x"]}
			}))
			var h eventLog
			r.handle(informer, h.handler())
			r.want(h.take(), "[initial m]")
			r.want(r.get("a", "m").Data["k"], "v")
			r.server.Put(configMap("a", "m", labelled("x", "2")))
			r.server.Put(configMap("a", "n", labelled("x", "2")))
			r.want(h.take(), "[update m add n]")
			r.must(r.client.List(t.Context(), list, client.MatchingFields{"x": "2"}))
			r.want(keysOf(t, list), "[a/m a/n]")
			r.want(list.(*metav1.PartialObjectMetadataList).Items[0].Kind, "ConfigMap")
			r.want(r.server.Count("WATCH configmaps"), 2)
		})
	}
}

func TestConflictingSettingsAreLogged(t *testing.T) {
	within(t, func(t *testing.T) {
		log := logged()
		r := start(t, cache.Options{
			DefaultNamespaces: map[string]cache.Config{"a": {LabelSelector: selector("x=default")}},
			ByObject:          map[client.Object]cache.ByObject{cm("", ""): {Label: selector("x=kind")}},
		}, configMap("a", "one", labelled("x", "default")), configMap("a", "two", labelled("x", "kind")))
		r.want(r.list(), "[a/two]")
		r.want(strings.Count(log(), "ByObject overrides a setting of DefaultNamespaces"), 1)
	})
}
