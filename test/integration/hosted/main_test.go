// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package hosted_test runs examples/hosted on a real API server, with the fake of its provider.
package hosted_test

import (
	"errors"
	"flag"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/go-logr/logr"
	corev1 "k8s.io/api/core/v1"
	eventsv1 "k8s.io/api/events/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/rest"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/apiutil"
	"github.com/wherry-dev/wherry/examples/hosted/api"
	"github.com/wherry-dev/wherry/examples/hosted/provider"
	"github.com/wherry-dev/wherry/examples/hosted/reconciler"
	"github.com/wherry-dev/wherry/manager/debugpage"
	metricsserver "github.com/wherry-dev/wherry/manager/metrics/server"
	"github.com/wherry-dev/wherry/test/envtest"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

const (
	example = "../../../examples/hosted"
	crds    = example + "/api"
	poll    = 500 * time.Millisecond
)

var (
	must    = harness.Must
	scheme  = apiutil.DefaultScheme()
	cluster = &envtest.Environment{CRDDirectoryPaths: []string{crds}}
	config  *rest.Config
	live    client.Client
)

func TestMain(m *testing.M) {
	ctrl.SetLogger(logr.Discard())
	// The tests mostly wait. The command line is read later, and wins.
	if err := errors.Join(api.AddToScheme(scheme), flag.Set("test.parallel", "4")); err != nil {
		panic(err)
	}
	os.Exit(harness.Run(m, cluster, func(admin *rest.Config) (err error) {
		config = admin
		live, err = client.New(admin, client.Options{Scheme: scheme})
		return err
	}))
}

func options() ctrl.Options {
	return ctrl.Options{
		Scheme: scheme, Metrics: metricsserver.Options{BindAddress: "0"},
		Client: client.Options{Cache: &client.CacheOptions{DisableFor: []client.Object{&corev1.Secret{}}}},
	}
}

func samples(namespace string) (*corev1.Secret, *api.Database) {
	credentials := &corev1.Secret{ObjectMeta: ctrl.ObjectMeta{Namespace: namespace, Name: "provider"}}
	credentials.StringData = map[string]string{"token": provider.FakeToken}
	db := &api.Database{ObjectMeta: ctrl.ObjectMeta{Namespace: namespace, Name: "shop"}}
	db.Spec = api.DatabaseSpec{Gigabytes: 10, Credentials: "provider", DeletionPolicy: "Delete"}
	return credentials, db
}

// world has a namespace with credentials, a provider and an operator. db is not created yet.
type world struct {
	*testing.T
	fake        provider.Fake
	db          *api.Database
	credentials *corev1.Secret
	page        *debugpage.Page

	mu        sync.Mutex
	requests  []time.Time
	intercept func(http.ResponseWriter, *http.Request) (answered bool)
}

// newWorld has an operator that waits for an unclear creation longer than any test does.
func newWorld(t *testing.T) *world { return newWorldWith(t, time.Hour) }

func newWorldWith(t *testing.T, createWait time.Duration) *world {
	t.Parallel()
	namespace := &corev1.Namespace{ObjectMeta: ctrl.ObjectMeta{GenerateName: "hosted-"}}
	must(t, live.Create(t.Context(), namespace))
	w := &world{T: t}
	w.credentials, w.db = samples(namespace.Name)
	must(t, live.Create(t.Context(), w.credentials))
	server := httptest.NewServer(w)
	t.Cleanup(server.Close)

	w.page = debugpage.New(func() debugpage.Process { return debugpage.Process{} })
	o := options()
	o.Controller.DebugPage = w.page
	o.Cache.DefaultNamespaces = map[string]cache.Config{namespace.Name: {}}
	mgr, err := ctrl.NewManager(config, o)
	must(t, err)
	r := &reconciler.Reconciler{
		Client: mgr.GetClient(), Provider: &provider.Client{URL: server.URL, HTTP: &http.Client{Timeout: harness.Timeout}},
		Cluster: "test", Poll: poll, CreateWait: createWait,
	}
	must(t, r.SetupWithManager(mgr))
	ended := make(chan error, 1)
	go func() { ended <- mgr.Start(t.Context()) }()
	t.Cleanup(func() { must(t, <-ended) })
	return w
}

func (w *world) ServeHTTP(res http.ResponseWriter, req *http.Request) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.requests = append(w.requests, time.Now())
	if w.intercept == nil || !w.intercept(res, req) {
		w.fake.ServeHTTP(res, req)
	}
}

// answerWith has a function see each request first. It runs with w.mu locked.
func (w *world) answerWith(intercept func(http.ResponseWriter, *http.Request) (answered bool)) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.intercept = intercept
}

func (w *world) count() int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return len(w.requests)
}

func (w *world) awaitRequests(more int) {
	w.Helper()
	want := w.count() + more
	harness.Within(w, harness.Timeout, "requests to the provider", func() bool { return w.count() >= want })
}

func (w *world) create() {
	w.Helper()
	must(w, live.Create(w.Context(), w.db))
}

func (w *world) patch(obj client.Object, patch string) {
	w.Helper()
	must(w, live.Patch(w.Context(), obj, client.RawPatch(types.MergePatchType, []byte(patch))))
}

// await waits until the condition Ready has a reason for the current generation.
func (w *world) await(reason string) {
	w.Helper()
	harness.Eventually(w, "the reason "+reason, func() error {
		must(w, live.Get(w.Context(), client.ObjectKeyFromObject(w.db), w.db))
		c := meta.FindStatusCondition(w.db.Status.Conditions, "Ready")
		if c == nil || c.Reason != reason || c.ObservedGeneration != w.db.Generation {
			return fmt.Errorf("the status is %+v", w.db.Status)
		}
		return nil
	})
}

func (w *world) awaitGone(obj client.Object) {
	w.Helper()
	harness.Eventually(w, obj.GetName()+" is gone", func() error {
		err := live.Get(w.Context(), client.ObjectKeyFromObject(obj), obj)
		if apierrors.IsNotFound(err) {
			return nil
		}
		return fmt.Errorf("%v, %+v", err, obj)
	})
}

func (w *world) secret(name string) *corev1.Secret {
	w.Helper()
	secret := &corev1.Secret{}
	must(w, live.Get(w.Context(), client.ObjectKey{Namespace: w.db.Namespace, Name: name}, secret))
	return secret
}

// awaitEvent waits for an event with this reason, and returns the notes of all of them.
func (w *world) awaitEvent(reason string) string {
	w.Helper()
	var notes []string
	harness.Within(w, harness.Timeout, "the event "+reason, func() bool {
		var all eventsv1.EventList
		must(w, live.List(w.Context(), &all, client.InNamespace(w.db.Namespace)))
		for _, e := range all.Items {
			if e.Reason == reason {
				notes = append(notes, e.Note)
			}
		}
		return len(notes) > 0
	})
	return strings.Join(notes, "; ")
}

func (w *world) wantAtProvider(created, left int) {
	w.Helper()
	if w.fake.Created() != created || len(w.fake.Databases()) != left {
		w.Errorf("%d databases were created and these are left: %+v; want %d and %d", w.fake.Created(), w.fake.Databases(), created, left)
	}
}

// awaitConnection waits until the connection Secret opens the database.
func (w *world) awaitConnection() {
	w.Helper()
	harness.Within(w, harness.Timeout, "the connection Secret fits the database", func() bool {
		db, secret := w.fake.Databases()[0], w.secret("shop-connection")
		return string(secret.Data["password"]) == db.Password && string(secret.Data["host"]) == db.Host
	})
}
