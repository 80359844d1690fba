// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package tracking_test

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-logr/logr"
	"go.uber.org/goleak"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/log"
	"github.com/wherry-dev/wherry/client/servertest"
	"github.com/wherry-dev/wherry/controller/builder"
	"github.com/wherry-dev/wherry/controller/reconcile"
	"github.com/wherry-dev/wherry/manager"
)

func TestMain(m *testing.M) {
	log.SetLogger(logr.Discard())
	goleak.VerifyTestMain(m)
}

var secrets = servertest.Resource{Name: "secrets", Kind: corev1.SchemeGroupVersion.WithKind("Secret")}

// world is a server and a manager whose controller reconciles Pods.
type world struct {
	*testing.T
	server *servertest.Server
	mgr    manager.Manager
	client client.Client

	mu   sync.Mutex
	runs []string // the names of the keys, since the last call of want
	err  error    // of the last reconcile
}

// inWorld runs a test in virtual time. The server has the Pod "a".
func inWorld(t *testing.T, options manager.Options, test func(w *world)) {
	synctest.Test(t, func(t *testing.T) {
		w := &world{T: t, server: servertest.New(secrets)}
		w.server.Put(pod("a"))
		options.Scheme, options.Metrics.BindAddress = runtime.NewScheme(), "0"
		options.Controller.SkipNameValidation = new(true)
		options.Cache.DefaultPacked = cmp.Or(options.Cache.DefaultPacked, new(true)) // as with a server that speaks protobuf
		w.must(corev1.AddToScheme(options.Scheme))
		var err error
		w.mgr, err = manager.New(w.server.Config(), options)
		w.must(err)
		w.client = w.mgr.GetClient()
		test(w)
	})
}

// liveSecrets returns options with which Secrets are read from the server.
func liveSecrets() manager.Options {
	return manager.Options{Client: client.Options{Cache: &client.CacheOptions{DisableFor: []client.Object{&corev1.Secret{}}}}}
}

// cachedAndLive runs a test with Secrets in the cache, packed or not, and in DisableFor.
func cachedAndLive(t *testing.T, test func(w *world)) {
	t.Run("cached", func(t *testing.T) { inWorld(t, manager.Options{}, test) })
	t.Run("decoded", func(t *testing.T) { inWorld(t, manager.Options{Cache: cache.Options{DefaultPacked: new(false)}}, test) })
	t.Run("live", func(t *testing.T) { inWorld(t, liveSecrets(), test) })
}

func (w *world) must(err error) {
	w.Helper()
	if err != nil {
		w.Fatal(err)
	}
}

func (w *world) pods(opts ...builder.ForOption) *builder.Builder {
	return builder.ControllerManagedBy(w.mgr).For(&corev1.Pod{}, opts...)
}

// reconciler records its runs. It hides errors from the controller, so that no run is a retry.
func (w *world) reconciler(read func(context.Context, reconcile.Request) error) reconcile.Func {
	return func(ctx context.Context, req reconcile.Request) (reconcile.Result, error) {
		err := read(ctx, req)
		w.mu.Lock()
		defer w.mu.Unlock()
		w.runs, w.err = append(w.runs, req.Name), err
		return reconcile.Result{}, nil
	}
}

// track starts a controller for Pods with TrackReads.
func (w *world) track(read func(context.Context, reconcile.Request) error) {
	w.must(w.pods().TrackReads().Complete(w.reconciler(read)))
	w.start(w.mgr)
}

// start runs something until stop is called or the test ends.
func (w *world) start(r manager.Runnable) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() { ended <- r.Start(ctx) }()
	stop = sync.OnceFunc(func() {
		cancel()
		if err := <-ended; err != nil && !errors.Is(err, context.Canceled) {
			w.Errorf("Start returned %v", err)
		}
		time.Sleep(2 * time.Minute) // a reflector may be waiting to retry
	})
	w.Cleanup(stop)
	return stop
}

// want waits a second, and checks which keys were reconciled since the last call.
func (w *world) want(when, keys string) {
	w.Helper()
	if got := w.ran(); got != keys {
		w.Fatalf("%s: reconciled %q, want %q; the last error is %v", when, got, keys, w.err)
	}
}

func (w *world) ran() string {
	time.Sleep(time.Second)
	synctest.Wait()
	w.mu.Lock()
	defer w.mu.Unlock()
	slices.Sort(w.runs)
	got := strings.Join(w.runs, " ")
	w.runs = nil
	return got
}

func (w *world) wantError(text string) {
	w.Helper()
	if w.err == nil || !strings.Contains(w.err.Error(), text) {
		w.Fatalf("got the error %v, want one with %q", w.err, text)
	}
}

// getSecret reads the Secret "s".
func (w *world) getSecret(ctx context.Context, _ reconcile.Request) error {
	return w.client.Get(ctx, key("s"), &corev1.Secret{})
}

func key(name string) client.ObjectKey { return client.ObjectKey{Namespace: "ns", Name: name} }

func pod(name string) *corev1.Pod {
	return &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: "ns", Name: name}}
}

// secret returns a Secret with a value, and labels as pairs of key and value.
func secret(name, value string, labels ...string) *corev1.Secret {
	s := &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: "ns", Name: name}, Data: map[string][]byte{"value": []byte(value)}}
	for pair := range slices.Chunk(labels, 2) {
		metav1.SetMetaDataLabel(&s.ObjectMeta, pair[0], pair[1])
	}
	return s
}

func indexValue(obj client.Object) []string {
	return []string{string(obj.(*corev1.Secret).Data["value"])}
}
