// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package patterns_test runs examples/patterns on a real API server, and on the simulated cluster where the server has one.
package patterns_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/go-logr/logr"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/rest"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/apiutil"
	"github.com/wherry-dev/wherry/examples/patterns/api"
	"github.com/wherry-dev/wherry/test/envtest"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

var (
	// A stock server has no controllers. make test-stock sets the variable.
	env = &envtest.Environment{
		Cluster:           os.Getenv("WHERRY_STOCK_SCENARIOS") == "",
		CRDDirectoryPaths: []string{"../../../examples/patterns/api/crds.yaml"},
	}
	scheme = apiutil.DefaultScheme()
	live   client.WithWatch // reads from the server, and writes as a user
)

func TestMain(m *testing.M) {
	ctrl.SetLogger(logr.Discard())
	os.Exit(harness.Run(m, env, func(admin *rest.Config) (err error) {
		if err := api.AddToScheme(scheme); err != nil {
			return err
		}
		live, err = client.NewWithWatch(admin, client.Options{Scheme: scheme})
		return err
	}))
}

// optionsFor returns the options of a manager that sees one namespace.
func optionsFor(namespace string) ctrl.Options {
	return ctrl.Options{Scheme: scheme, Cache: cache.Options{DefaultNamespaces: map[string]cache.Config{namespace: {}}}}
}

// observer is called with each request of a manager that the server has answered.
type observer func(*http.Request, *http.Response)

type observed struct {
	next    http.RoundTripper
	observe observer
	ended   func() error // a process that has ended sends nothing, although its manager needs a moment to stop
}

func (o observed) RoundTrip(req *http.Request) (*http.Response, error) {
	if err := o.ended(); err != nil {
		return nil, err
	}
	res, err := o.next.RoundTrip(req)
	if err == nil && o.observe != nil {
		o.observe(req, res)
	}
	return res, err
}

// counting counts the requests with a method whose path has a resource. A watch is no GET.
func counting(count *atomic.Int64, method, resource string) observer {
	return func(req *http.Request, _ *http.Response) {
		if req.Method == method && strings.Contains(req.URL.Path, "/"+resource) && !req.URL.Query().Has("watch") {
			count.Add(1)
		}
	}
}

// run starts a manager, which runs until stop is called, ctx ends or the test ends.
func run(ctx context.Context, t *testing.T, options ctrl.Options, observe observer, setUp func(ctrl.Manager) error) (stop func()) {
	t.Helper()
	config, ended := rest.CopyConfig(env.Config), ctx.Err
	config.Wrap(func(next http.RoundTripper) http.RoundTripper { return observed{next, observe, ended} })
	options.Metrics.BindAddress = "0"
	mgr, err := ctrl.NewManager(config, options)
	harness.Must(t, err)
	harness.Must(t, setUp(mgr))
	ctx, cancel := context.WithCancel(ctx)
	done := make(chan error, 1)
	go func() { done <- mgr.Start(ctx) }()
	stop = sync.OnceFunc(func() {
		cancel()
		if err := <-done; err != nil {
			t.Error(err)
		}
	})
	t.Cleanup(stop)
	return stop
}

// reconciles counts the reads of kind T. Each reconciler reads its own object once in a reconcile.
type reconciles[T client.Object] struct {
	client.Client
	count *atomic.Int64
}

func (c reconciles[T]) Get(ctx context.Context, key client.ObjectKey, obj client.Object, opts ...client.GetOption) error {
	if _, ok := obj.(T); ok {
		c.count.Add(1)
	}
	return c.Client.Get(ctx, key, obj, opts...)
}

func newNamespace(t *testing.T) string {
	t.Helper()
	namespace := &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{GenerateName: "patterns-"}}
	create(t, namespace)
	return namespace.Name
}

func named(namespace, name string) metav1.ObjectMeta {
	return metav1.ObjectMeta{Namespace: namespace, Name: name}
}

func podSpec() corev1.PodSpec {
	return corev1.PodSpec{Containers: []corev1.Container{{Name: "main", Image: "example.com/main"}}}
}

func create(t *testing.T, objects ...client.Object) {
	t.Helper()
	for _, obj := range objects {
		harness.Must(t, live.Create(t.Context(), obj))
	}
}

func read(t *testing.T, obj client.Object) error {
	return live.Get(t.Context(), client.ObjectKeyFromObject(obj), obj)
}

func merge(t *testing.T, obj client.Object, patch string) {
	t.Helper()
	harness.Must(t, live.Patch(t.Context(), obj, client.RawPatch(types.MergePatchType, []byte(patch))))
}

// wake starts a reconcile, as a timer would if the clock were real.
func wake(t *testing.T, obj client.Object) {
	t.Helper()
	merge(t, obj, fmt.Sprintf(`{"metadata":{"annotations":{"example.com/wake":"%d"}}}`, time.Now().UnixNano()))
}

// awaitReason waits until the condition Ready is about the spec, and has a reason. conditions points into obj.
func awaitReason(t *testing.T, obj client.Object, conditions *[]metav1.Condition, reason string) {
	t.Helper()
	harness.Eventually(t, "the reason of "+obj.GetName()+" is "+reason, func() error {
		harness.Must(t, read(t, obj))
		ready := meta.FindStatusCondition(*conditions, "Ready")
		if ready == nil || ready.ObservedGeneration != obj.GetGeneration() {
			return errors.New("the status is not about the spec")
		}
		if ready.Reason != reason {
			return fmt.Errorf("%s: %s", ready.Reason, ready.Message)
		}
		return nil
	})
}

// want returns an error unless two values are printed alike.
func want[T any](got, want T) error {
	if fmt.Sprint(got) != fmt.Sprint(want) {
		return fmt.Errorf("got %v, want %v", got, want)
	}
	return nil
}
