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
	"github.com/wherry-dev/wherry/test/internal/harness"
)

// timeout is the time limit for everything.
const timeout = time.Minute

// fixture is a namespace with a Site named "a" that refers to the Secret "login".
type fixture struct {
	*testing.T
	ns   string
	site *Site

	writes, secretGets atomic.Int32 // the requests of the managers of startOperator
}

func newFixture(t *testing.T) *fixture {
	f := &fixture{T: t}
	ns := &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{GenerateName: "tracking-"}}
	f.must(live.Create(t.Context(), ns))
	f.ns = ns.Name
	f.site = &Site{ObjectMeta: f.objectMeta("a"), Spec: SiteSpec{Secret: "login"}}
	f.must(live.Create(t.Context(), f.site))
	return f
}

func (f *fixture) must(err error) {
	f.Helper()
	harness.Must(f.T, err)
}

func (f *fixture) objectMeta(name string) metav1.ObjectMeta {
	return metav1.ObjectMeta{Namespace: f.ns, Name: name}
}

// patch sends a merge patch as somebody other than the operator.
func (f *fixture) patch(obj client.Object, body string) {
	f.Helper()
	f.must(live.Patch(f.Context(), obj, client.RawPatch(types.MergePatchType, []byte(body))))
}

func (f *fixture) createSecret(name, user string) *corev1.Secret {
	secret := &corev1.Secret{ObjectMeta: f.objectMeta(name), StringData: map[string]string{"user": user}}
	f.must(live.Create(f.Context(), secret))
	return secret
}

// awaitValue polls get until it returns want.
func (f *fixture) awaitValue(get func() string, want string) {
	f.Helper()
	deadline := time.Now().Add(timeout)
	for got := get(); got != want; got = get() {
		if time.Now().After(deadline) {
			f.Fatalf("got %q for %s, want %q", got, timeout, want)
		}
		time.Sleep(20 * time.Millisecond)
	}
}

// child returns an empty ConfigMap with the key of the one that the operator keeps for the Site.
func (f *fixture) child() *corev1.ConfigMap {
	return &corev1.ConfigMap{ObjectMeta: f.objectMeta("a-config")}
}

// siteConfig is the data of the child.
type siteConfig struct {
	user  string // from the Site's Secret
	pages string // the names of the Site's pages, each after a slash
}

// awaitConfig waits until the child exists and has exactly the wanted data.
func (f *fixture) awaitConfig(want siteConfig) {
	f.Helper()
	storedData := func() string {
		child := f.child()
		f.must(client.IgnoreNotFound(live.Get(f.Context(), client.ObjectKeyFromObject(child), child)))
		return fmt.Sprint(child.Data)
	}
	f.awaitValue(storedData, fmt.Sprint(map[string]string{"user": want.user, "pages": want.pages}))
}

type roundTripperFunc func(*http.Request) (*http.Response, error)

func (t roundTripperFunc) RoundTrip(r *http.Request) (*http.Response, error) { return t(r) }

// withTestDefaults adds the scheme, and what lets several managers run in one process.
func withTestDefaults(options ctrl.Options) ctrl.Options {
	options.Scheme = scheme
	options.Metrics.BindAddress = "0"
	options.Controller.SkipNameValidation = new(true)
	return options
}

// startOperator runs a manager for the namespace, and counts its requests.
func (f *fixture) startOperator(options ctrl.Options, setUp func(ctrl.Manager) error) (stop func()) {
	config := rest.CopyConfig(cfg)
	config.Wrap(func(next http.RoundTripper) http.RoundTripper {
		return roundTripperFunc(func(r *http.Request) (*http.Response, error) {
			if r.Method != http.MethodGet {
				f.writes.Add(1)
			} else if strings.Contains(r.URL.Path, "/secrets/") {
				f.secretGets.Add(1)
			}
			return next.RoundTrip(r)
		})
	})

	options.Cache.DefaultNamespaces = map[string]cache.Config{f.ns: {}}
	mgr, err := ctrl.NewManager(config, withTestDefaults(options))
	f.must(err)
	f.must(setUp(mgr))
	return f.runManager(mgr)
}

// runManager runs a manager until stop is called or the test ends.
func (f *fixture) runManager(mgr ctrl.Manager) (stop func()) {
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
