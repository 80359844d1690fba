// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package behaviour

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"
	toolscache "k8s.io/client-go/tools/cache"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/cache/informertest"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// cacheUserOf returns a copy of config for a user who may read the ConfigMaps of one namespace, and nothing else.
func cacheUserOf(t *testing.T, config *rest.Config, ns string) *rest.Config {
	t.Helper()
	reader := metav1.ObjectMeta{Name: "reader"}
	_, err := truth.RbacV1().Roles(ns).Create(t.Context(), &rbacv1.Role{ObjectMeta: reader, Rules: []rbacv1.PolicyRule{
		{APIGroups: []string{""}, Resources: []string{"configmaps"}, Verbs: []string{"get", "list", "watch"}},
	}}, metav1.CreateOptions{})
	must(t, err)
	_, err = truth.RbacV1().RoleBindings(ns).Create(t.Context(), &rbacv1.RoleBinding{
		ObjectMeta: reader, RoleRef: rbacv1.RoleRef{Kind: "Role", Name: reader.Name}, Subjects: []rbacv1.Subject{{Kind: "User", Name: ns}},
	}, metav1.CreateOptions{})
	must(t, err)
	config = rest.CopyConfig(config)
	config.Impersonate.UserName = ns
	user, err := kubernetes.NewForConfig(config)
	must(t, err)
	if !within(timeout, func() bool {
		_, err := user.CoreV1().ConfigMaps(ns).List(t.Context(), metav1.ListOptions{})
		return err == nil
	}) {
		t.Fatal("the role has no effect")
	}
	return config
}

func cacheScopeCases() []testCase {
	return []testCase{
		{"cache", "a field selector on the namespace, with a role there only", "", func(t *testing.T, o *outcome) {
			ns := namespace(t)
			configMap(t, ns, "a", nil)
			c := running(t, cacheUserOf(t, server, ns), cache.Options{DefaultFieldSelector: fields.OneTermEqualSelector("metadata.namespace", ns)})
			for _, f := range forms {
				o.note(f.name, c.Get(soon(t, timeout), client.ObjectKey{Namespace: ns, Name: "a"}, f.obj("", "")))
			}
			o.note("elsewhere", c.Get(soon(t, timeout), client.ObjectKey{Namespace: "default", Name: "a"}, &corev1.ConfigMap{}))
		}},
		{"cache", "two namespaces, with rights to a kind in one", "", func(t *testing.T, o *outcome) {
			ns, other := namespace(t), namespace(t)
			configMap(t, ns, "a", nil)
			var requests counter
			config := wire(func(r *http.Request) *http.Response {
				if strings.Contains(r.URL.Path, other) {
					requests.add(other)
				}
				return nil
			})
			c := running(t, cacheUserOf(t, config, ns), cache.Options{DefaultNamespaces: map[string]cache.Config{ns: {}, other: {}}})
			o.note("get", c.Get(soon(t, timeout), client.ObjectKey{Namespace: ns, Name: "a"}, &corev1.ConfigMap{}))
			o.note("list", c.List(soon(t, timeout), &corev1.ConfigMapList{}, client.InNamespace(ns)))
			o.note("synced", c.WaitForCacheSync(soon(t, 10*time.Second)))
			o.note("asks for the other", requests.of(other) > 0)
		}},
		cached("a selector for AllNamespaces, and a kind with empty Namespaces", "", func(_ string, opts *cache.Options) {
			opts.DefaultNamespaces = map[string]cache.Config{cache.AllNamespaces: {LabelSelector: labels.SelectorFromSet(labels.Set{"x": "1"})}}
			opts.ByObject = map[client.Object]cache.ByObject{&corev1.ConfigMap{}: {Namespaces: map[string]cache.Config{}}}
		}, func(t *testing.T, o *outcome, c cache.Cache, ns string) {
			o.note("without the label", c.Get(soon(t, timeout), client.ObjectKey{Namespace: ns, Name: "c"}, &corev1.ConfigMap{}))
		}),
		{"cache", "one kind twice in ByObject", "", func(t *testing.T, o *outcome) {
			by := cache.ByObject{Label: labels.SelectorFromSet(labels.Set{"x": "1"})}
			_, err := cache.New(server, cache.Options{ByObject: map[client.Object]cache.ByObject{&corev1.ConfigMap{}: by, &corev1.ConfigMap{}: by}})
			o.note("new", err)
		}},
		{"cache", "ByObject has a kind that is not installed", "ByObject may name a kind that is not installed", func(t *testing.T, o *outcome) {
			absent := &unstructured.Unstructured{}
			absent.SetGroupVersionKind(widgetKind.GroupVersion().WithKind("Absent"))
			_, err := cache.New(server, cache.Options{ByObject: map[client.Object]cache.ByObject{absent: {}}})
			o.note("new", err)
		}},
		cached("get without a namespace", "A Get without a namespace gives NotFound", nil, func(t *testing.T, o *outcome, c cache.Cache, _ string) {
			o.note("get", c.Get(soon(t, timeout), client.ObjectKey{Name: "a"}, &corev1.ConfigMap{}))
		}),
	}
}

func cacheLifeCases() []testCase {
	// removing watches ConfigMaps typed and as metadata, and removes one form.
	removing := func(gone, stays form) testCase {
		return cached("the "+gone.name+" informer is removed beside the "+stays.name+" one", "", nil, func(t *testing.T, o *outcome, c cache.Cache, ns string) {
			informers, events := map[string]cache.Informer{}, map[string]*counter{}
			for _, f := range []form{forms[0], forms[2]} {
				informer, err := c.GetInformer(t.Context(), f.obj("", ""))
				must(t, err)
				informers[f.name], events[f.name] = informer, &counter{}
				_, err = informer.AddEventHandler(countEvents(events[f.name]))
				must(t, err)
				within(timeout, func() bool { return events[f.name].of("added") == 3 })
			}
			o.note("remove", c.RemoveInformer(t.Context(), gone.obj("", "")))
			o.note("stopped", within(10*time.Second, informers[gone.name].IsStopped))
			o.note("the other is stopped", informers[stays.name].IsStopped())
			configMap(t, ns, "d", nil)
			o.note("the other gets events", within(timeout, func() bool { return informers[stays.name].IsStopped() || events[stays.name].of("added") == 4 }))
			o.note("added", fmt.Sprint(events[gone.name].of("added"), " and ", events[stays.name].of("added")))
		})
	}
	return []testCase{
		removing(forms[0], forms[2]),
		removing(forms[2], forms[0]),
		cached("a handler is removed from another informer", "", func(_ string, opts *cache.Options) { opts.DefaultNamespaces = nil }, func(t *testing.T, o *outcome, c cache.Cache, _ string) {
			one, err := c.GetInformer(t.Context(), &corev1.LimitRange{})
			must(t, err)
			other, err := c.GetInformer(t.Context(), &corev1.PodTemplate{})
			must(t, err)
			registration, err := one.AddEventHandler(toolscache.ResourceEventHandlerFuncs{})
			must(t, err)
			o.note("remove", other.RemoveEventHandler(registration))
		}),
		cached("a second start", "", nil, func(t *testing.T, o *outcome, c cache.Cache, _ string) {
			o.note("text", strings.Contains(fmt.Sprint(c.Start(t.Context())), "informer already started"))
		}),
		{"cache", "other errors of a read before the start", "", func(t *testing.T, o *outcome) {
			c, err := cache.New(server, cache.Options{})
			must(t, err)
			absent := &unstructured.UnstructuredList{}
			absent.SetGroupVersionKind(widgetKind.GroupVersion().WithKind("AbsentList"))
			o.note("a kind that is not installed", c.List(t.Context(), absent))
			c, err = cache.New(server, cache.Options{ReaderFailOnMissingInformer: true})
			must(t, err)
			o.note("a kind without an informer", c.List(t.Context(), &corev1.ConfigMapList{}))
		}},
		{"cache", "a cache that was stopped before it had synced", "", func(t *testing.T, o *outcome) {
			c, err := cache.New(cacheUserOf(t, server, namespace(t)), cache.Options{})
			must(t, err)
			_, err = c.GetInformer(t.Context(), &corev1.Secret{})
			must(t, err)
			must(t, c.Start(soon(t, quiet)))
			o.note("synced", c.WaitForCacheSync(soon(t, quiet)))
		}},
		{"cache", "the type that a watch error handler is told", "", func(t *testing.T, o *outcome) {
			for _, f := range forms {
				told := make(chan string, 100)
				c := running(t, cacheUserOf(t, server, namespace(t)), cache.Options{DefaultWatchErrorHandler: func(_ context.Context, r *toolscache.Reflector, _ error) {
					told <- r.TypeDescription()
				}})
				_, err := c.GetInformer(t.Context(), f.obj("", ""), cache.BlockUntilSynced(false))
				must(t, err)
				if within(timeout, func() bool { return len(told) > 0 }) {
					o.note(f.name, <-told)
				}
			}
		}},
		{"cache", "fake informers take any index", "", func(t *testing.T, o *outcome) {
			fake, none := &informertest.FakeInformers{}, func(client.Object) []string { return nil }
			o.note("first", fake.IndexField(t.Context(), &corev1.Pod{}, "f", none))
			o.note("second", fake.IndexField(t.Context(), &corev1.Pod{}, "f", none))
			o.note("unknown type", fake.IndexField(t.Context(), &foreign{}, "f", none))
		}},
	}
}
