// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package tracking_test

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/rest"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/client"
)

// timeout is the time limit for everything.
const timeout = time.Minute

// fixture is a namespace with a Site named "a" that refers to the Secret "login".
type fixture struct {
	*testing.T
	ns   string
	site *Site

	writes, secretGets atomic.Int32 // of managers
}

func newFixture(t *testing.T) *fixture {
	f := &fixture{T: t}
	ns := &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{GenerateName: "tracking-"}}
	f.must(live.Create(t.Context(), ns))
	f.ns = ns.Name
	f.site = &Site{ObjectMeta: f.named("a"), Spec: SiteSpec{Secret: "login"}}
	f.must(live.Create(t.Context(), f.site))
	return f
}

func (f *fixture) must(err error) {
	f.Helper()
	if err != nil {
		f.Fatal(err)
	}
}

func (f *fixture) named(name string) metav1.ObjectMeta {
	return metav1.ObjectMeta{Namespace: f.ns, Name: name}
}

func (f *fixture) patch(obj client.Object, body string) {
	f.Helper()
	f.must(live.Patch(f.Context(), obj, client.RawPatch(types.MergePatchType, []byte(body))))
}

func (f *fixture) createSecret(name, user string) *corev1.Secret {
	secret := &corev1.Secret{ObjectMeta: f.named(name), StringData: map[string]string{"user": user}}
	f.must(live.Create(f.Context(), secret))
	return secret
}

func (f *fixture) eventually(get func() string, want string) {
	f.Helper()
	deadline := time.Now().Add(timeout)
	for got := get(); got != want; got = get() {
		if time.Now().After(deadline) {
			f.Fatalf("got %q for %s, want %q", got, timeout, want)
		}
		time.Sleep(20 * time.Millisecond)
	}
}

func (f *fixture) child() *corev1.ConfigMap {
	return &corev1.ConfigMap{ObjectMeta: f.named("a-config")}
}

// wantConfig waits until the child has a user and pages.
func (f *fixture) wantConfig(user, pages string) {
	f.Helper()
	f.eventually(func() string {
		child := f.child()
		f.must(client.IgnoreNotFound(live.Get(f.Context(), client.ObjectKeyFromObject(child), child)))
		return fmt.Sprint(child.Data)
	}, fmt.Sprint(map[string]string{"user": user, "pages": pages}))
}

type transport func(*http.Request) (*http.Response, error)

func (t transport) RoundTrip(r *http.Request) (*http.Response, error) { return t(r) }

func complete(options ctrl.Options) ctrl.Options {
	options.Scheme, options.Metrics.BindAddress, options.Controller.SkipNameValidation = scheme, "0", new(true)
	return options
}

// operate runs a manager for the namespace, and counts its requests.
func (f *fixture) operate(options ctrl.Options, setUp func(ctrl.Manager) error) (stop func()) {
	config := rest.CopyConfig(cfg)
	config.Wrap(func(next http.RoundTripper) http.RoundTripper {
		return transport(func(r *http.Request) (*http.Response, error) {
			if r.Method != http.MethodGet {
				f.writes.Add(1)
			} else if strings.Contains(r.URL.Path, "/secrets/") {
				f.secretGets.Add(1)
			}
			return next.RoundTrip(r)
		})
	})
	options.Cache.DefaultNamespaces = map[string]cache.Config{f.ns: {}}
	mgr, err := ctrl.NewManager(config, complete(options))
	f.must(err)
	f.must(setUp(mgr))
	return f.start(mgr)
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
	return stop
}
