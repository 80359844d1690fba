// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package patterns_test runs examples/patterns on a real API server, and on the simulated cluster
// if the server has one. Most tests start their own manager for their own namespace.
package patterns_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/go-logr/logr"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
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

const day = 24 * time.Hour

// inBackground makes the deletion of a Job delete its pods too.
const inBackground = client.PropagationPolicy(metav1.DeletePropagationBackground)

var (
	env = &envtest.Environment{
		Cluster:           !harness.IsStock(),
		CRDDirectoryPaths: []string{"../../../examples/patterns/api/crds.yaml"},
	}
	scheme = apiutil.DefaultScheme()
	live   client.WithWatch // reads from the server, and writes as a user
)

func TestMain(m *testing.M) {
	ctrl.SetLogger(logr.Discard())

	// The gate is off by default before Kubernetes 1.37, and hides unsafe rollouts while it is on.
	env.ControlPlane.GetAPIServer().Configure().Set("feature-gates", "MaxUnavailableStatefulSet=false")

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
	return ctrl.Options{
		Scheme: scheme,
		Cache:  cache.Options{DefaultNamespaces: map[string]cache.Config{namespace: {}}},
	}
}

// observer is called with each request of a manager that the server has answered.
type observer func(*http.Request, *http.Response)

// observingTransport passes each answered request to an observer.
type observingTransport struct {
	next    http.RoundTripper
	observe observer
	// ended returns an error once the simulated process has crashed. No request gets through after
	// that, although the manager needs a moment to stop.
	ended func() error
}

func (o observingTransport) RoundTrip(req *http.Request) (*http.Response, error) {
	if err := o.ended(); err != nil {
		return nil, err
	}
	res, err := o.next.RoundTrip(req)
	if err == nil && o.observe != nil {
		o.observe(req, res)
	}
	return res, err
}

// countRequests returns an observer that counts the requests with this method for this resource.
// It ignores watches.
func countRequests(count *atomic.Int64, method, resource string) observer {
	return func(req *http.Request, _ *http.Response) {
		matches := req.Method == method && strings.Contains(req.URL.Path, "/"+resource)
		if matches && !req.URL.Query().Has("watch") {
			count.Add(1)
		}
	}
}

// startManager runs a manager with the controllers that setUp adds, until stop is called or the
// test ends. Cancelling ctx simulates a crash. observe may be nil.
func startManager(
	ctx context.Context, t *testing.T, options ctrl.Options, observe observer, setUp func(ctrl.Manager) error,
) (stop func()) {
	t.Helper()
	config, ended := rest.CopyConfig(env.Config), ctx.Err
	config.Wrap(func(next http.RoundTripper) http.RoundTripper {
		return observingTransport{next: next, observe: observe, ended: ended}
	})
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

// reconcileCounter is a client that counts the reads of kind T. That is the number of reconciles,
// because each of them reads its own object once.
type reconcileCounter[T client.Object] struct {
	client.Client
	count *atomic.Int64
}

func (c reconcileCounter[T]) Get(ctx context.Context, key client.ObjectKey, obj client.Object, opts ...client.GetOption) error {
	if _, ok := obj.(T); ok {
		c.count.Add(1)
	}
	return c.Client.Get(ctx, key, obj, opts...)
}

func createNamespace(t *testing.T) string {
	t.Helper()
	namespace := &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{GenerateName: "patterns-"}}
	create(t, namespace)
	return namespace.Name
}

func objectMeta(namespace, name string) metav1.ObjectMeta {
	return metav1.ObjectMeta{Namespace: namespace, Name: name}
}

func podSpec() corev1.PodSpec {
	return corev1.PodSpec{Containers: []corev1.Container{{Name: "main", Image: "example.com/main"}}}
}

// simulatedJob returns a Job whose pod does what a value of wherry.dev/simulate says, such as
// "fail" or "complete". Its reconciler's client must be a jobSimulator.
func simulatedJob(behaviour string) api.Job {
	return api.Job{Image: "example.com/main", Args: []string{behaviour}}
}

// jobSimulator is a client that creates each Job with its first argument as the behaviour of its
// pod. The Job fails if that pod does, and the pod may take an hour to stop.
type jobSimulator struct{ client.Client }

func (c jobSimulator) Create(
	ctx context.Context, obj client.Object, opts ...client.CreateOption,
) error {
	if job, ok := obj.(*batchv1.Job); ok {
		pod := &job.Spec.Template
		pod.Annotations = map[string]string{"wherry.dev/simulate": pod.Spec.Containers[0].Args[0]}
		pod.Spec.TerminationGracePeriodSeconds = new(int64(3600))
		job.Spec.BackoffLimit = new(int32(0))
	}
	return c.Client.Create(ctx, obj, opts...)
}

func create(t *testing.T, objects ...client.Object) {
	t.Helper()
	for _, obj := range objects {
		harness.Must(t, live.Create(t.Context(), obj))
	}
}

// reload updates obj with its state on the server.
func reload(t *testing.T, obj client.Object) error {
	return live.Get(t.Context(), client.ObjectKeyFromObject(obj), obj)
}

func mergePatch(t *testing.T, obj client.Object, patch string) {
	t.Helper()
	harness.Must(t, live.Patch(t.Context(), obj, client.RawPatch(types.MergePatchType, []byte(patch))))
}

// triggerReconcile starts a reconcile, as a timer would if the clock were real.
func triggerReconcile(t *testing.T, obj client.Object) {
	t.Helper()
	mergePatch(t, obj, fmt.Sprintf(`{"metadata":{"annotations":{"example.com/wake":"%d"}}}`, time.Now().UnixNano()))
}

// awaitReadyReason reloads obj until its Ready condition has this reason for the current
// generation. conditions must point into obj.
func awaitReadyReason(t *testing.T, obj client.Object, conditions *[]metav1.Condition, reason string) {
	t.Helper()
	harness.Eventually(t, "the reason of "+obj.GetName()+" is "+reason, func() error {
		harness.Must(t, reload(t, obj))
		ready := meta.FindStatusCondition(*conditions, "Ready")
		if ready == nil || ready.ObservedGeneration != obj.GetGeneration() {
			return errors.New("there is no Ready condition for the current generation")
		}
		if ready.Reason != reason {
			return fmt.Errorf("%s: %s", ready.Reason, ready.Message)
		}
		return nil
	})
}

// expectNotFound checks the error from reading an object that must not exist.
func expectNotFound(t *testing.T, what string, err error) {
	t.Helper()
	if !apierrors.IsNotFound(err) {
		t.Errorf("%s: got error %v, want NotFound", what, err)
	}
}

// checkStrings is checkEqual for slices.
func checkStrings(got, want []string) error {
	if !slices.Equal(got, want) {
		return fmt.Errorf("got %q, want %q", got, want)
	}
	return nil
}

// checkEqual returns an error unless got equals want. It is for checks that are retried.
func checkEqual[T comparable](got, want T) error {
	if got != want {
		return fmt.Errorf("got %v, want %v", got, want)
	}
	return nil
}
