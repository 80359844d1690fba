// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep_test

import (
	"context"
	"fmt"
	"net/http"
	"reflect"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/rest"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/reconcile"
	"github.com/wherry-dev/wherry/manager/metrics/server"
)

// timeout is the time limit for everything, and pollInterval the time between two checks.
const (
	timeout      = time.Minute
	pollInterval = 20 * time.Millisecond
)

// fixture is a namespace with a Site named "a".
type fixture struct {
	*testing.T
	ns   string
	site *Site

	reconciles atomic.Int32 // those that have ended
	mu         sync.Mutex
	writes     []string // of managers, such as "PATCH sites/a/status"
}

func newFixture(t *testing.T) *fixture {
	t.Parallel()
	return newNamespace(t)
}

// namespaceCount numbers the namespaces. Kubernetes 1.29 does not retry if a generated name is taken.
var namespaceCount atomic.Int32

// newNamespace is newFixture for a test that has one already.
func newNamespace(t *testing.T) *fixture {
	f := &fixture{T: t}
	ns := &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{GenerateName: fmt.Sprint("keep-", namespaceCount.Add(1), "-")}}
	f.must(live.Create(t.Context(), ns))
	f.ns = ns.Name
	f.site = &Site{ObjectMeta: f.named("a"), Spec: SiteSpec{Image: "web:1", Pages: map[string]string{"home": "hello", "news": "none"}}}
	f.must(live.Create(t.Context(), f.site))
	return f
}

func (f *fixture) must(err error) {
	f.Helper()
	if err != nil {
		f.Fatal(err)
	}
}

func (f *fixture) wantError(err error, text string) {
	f.Helper()
	if err == nil || !strings.Contains(err.Error(), text) {
		f.Fatalf("got the error %v, want one with %q", err, text)
	}
}

func (f *fixture) equal(got, want any) {
	f.Helper()
	if !reflect.DeepEqual(got, want) {
		f.Fatalf("got  %+v\nwant %+v", got, want)
	}
}

// eventually waits until get returns want.
func (f *fixture) eventually(get func() string, want string) {
	f.Helper()
	deadline := time.Now().Add(timeout)
	for got := get(); got != want; got = get() {
		if time.Now().After(deadline) {
			f.Fatalf("got %q for %s, want %q", got, timeout, want)
		}
		time.Sleep(pollInterval)
	}
}

// untilAtLeast waits until count returns want or more.
func (f *fixture) untilAtLeast(count func() int, want int) {
	f.Helper()
	f.eventually(func() string { return fmt.Sprint(min(count(), want)) }, fmt.Sprint(want))
}

// untilError waits until try returns any error.
func (f *fixture) untilError(try func() error) {
	f.Helper()
	f.eventually(func() string {
		if try() == nil {
			return "no error"
		}
		return "an error"
	}, "an error")
}

// untilSuccess waits until try returns nil. A failure shows the last error.
func (f *fixture) untilSuccess(try func() error) {
	f.Helper()
	f.eventually(func() string { return fmt.Sprint(try()) }, "<nil>")
}

func (f *fixture) named(name string) metav1.ObjectMeta {
	return metav1.ObjectMeta{Namespace: f.ns, Name: name}
}

func (f *fixture) configMap(name, text string) *corev1.ConfigMap {
	return &corev1.ConfigMap{ObjectMeta: f.named(name), Data: map[string]string{"index.html": text}}
}

// exists reads obj again.
func (f *fixture) exists(obj client.Object) bool {
	f.Helper()
	err := live.Get(f.Context(), client.ObjectKeyFromObject(obj), obj)
	f.must(client.IgnoreNotFound(err))
	return !apierrors.IsNotFound(err)
}

// wantUnchanged checks that the server still has exactly obj.
func (f *fixture) wantUnchanged(obj client.Object) {
	f.Helper()
	now := obj.DeepCopyObject().(client.Object)
	f.wantExists(now)
	f.equal(now.GetResourceVersion(), obj.GetResourceVersion())
}

func (f *fixture) patch(obj client.Object, body string) {
	f.Helper()
	f.must(live.Patch(f.Context(), obj, client.RawPatch(types.MergePatchType, []byte(body))))
}

// pages returns the ConfigMaps that have a page, as "name=text".
func (f *fixture) pages() string {
	var list corev1.ConfigMapList
	f.must(live.List(f.Context(), &list, client.InNamespace(f.ns)))
	var all []string
	for _, cm := range list.Items {
		if text, ok := cm.Data["index.html"]; ok {
			all = append(all, cm.Name+"="+text)
		}
	}
	return strings.Join(all, " ")
}

// conditions reads the Site again, and returns its conditions as "type=status/reason", or "outdated".
func (f *fixture) conditions() string {
	if !f.exists(f.site) || f.site.Status.ObservedGeneration != f.site.Generation {
		return "outdated"
	}
	var all []string
	for _, c := range f.site.Status.Conditions {
		all = append(all, fmt.Sprintf("%s=%s/%s", c.Type, c.Status, c.Reason))
	}
	return strings.Join(all, " ")
}

func waiting(reason string) string { return "Ready=False/" + reason + " Reconciling=True/" + reason }
func stalled(reason string) string { return "Ready=False/" + reason + " Stalled=True/" + reason }

type transport func(*http.Request) (*http.Response, error)

func (t transport) RoundTrip(r *http.Request) (*http.Response, error) { return t(r) }

func (f *fixture) sent() []string {
	f.mu.Lock()
	defer f.mu.Unlock()
	return slices.Clone(f.writes)
}

// newManager returns a manager for the namespace whose writes are recorded.
func (f *fixture) newManager(options ctrl.Options) ctrl.Manager {
	config := rest.CopyConfig(cfg)
	config.Wrap(func(next http.RoundTripper) http.RoundTripper {
		return transport(func(r *http.Request) (*http.Response, error) {
			if _, path, _ := strings.Cut(r.URL.Path, f.ns+"/"); r.Method != http.MethodGet {
				f.mu.Lock()
				f.writes = append(f.writes, r.Method+" "+path)
				f.mu.Unlock()
			}
			return next.RoundTrip(r)
		})
	})
	options.Scheme, options.Metrics = scheme, server.Options{BindAddress: "0"}
	if options.Cache.NamespaceSelector == nil {
		options.Cache.DefaultNamespaces = map[string]cache.Config{f.ns: {}}
	}
	options.Controller.SkipNameValidation = new(true)
	mgr, err := ctrl.NewManager(config, options)
	f.must(err)
	return mgr
}

// start runs a manager until stop is called or the test ends.
func (f *fixture) start(mgr ctrl.Manager) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() { ended <- mgr.Start(ctx) }()
	stop = sync.OnceFunc(func() {
		cancel()
		if err := <-ended; err != nil {
			f.Errorf("the manager ended with %v", err)
		}
	})
	f.Cleanup(stop)
	if !mgr.GetCache().WaitForCacheSync(f.Context()) {
		f.Fatalf("the cache has not synced (error of the context: %v)", f.Context().Err())
	}
	return stop
}

// clientOf returns the client of a running manager without controllers.
func (f *fixture) clientOf(options ctrl.Options) client.Client {
	mgr := f.newManager(options)
	f.start(mgr)
	return mgr.GetClient()
}

type allKinds struct{}

func (allKinds) Watches(schema.GroupKind) bool { return true }

// operate runs the operator of reconciler_test.go.
func (f *fixture) operate(options ctrl.Options, unregister func(*Site) error) (stop func()) {
	mgr := f.newManager(options)
	r := &Reconciler{mgr.GetClient(), unregister}
	f.must(setUp(mgr, reconcile.Func(func(ctx context.Context, req ctrl.Request) (ctrl.Result, error) {
		defer f.reconciles.Add(1)
		return r.Reconcile(ctx, req)
	})))
	return f.start(mgr)
}

func noCleanUp(*Site) error { return nil }
