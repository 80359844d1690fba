// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package hosted_test runs examples/hosted on a real API server, with the fake of its provider.
// The comment of TestFaults explains its generated cases.
package hosted_test

import (
	"context"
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
	"github.com/wherry-dev/wherry/controller/external"
	"github.com/wherry-dev/wherry/examples/hosted/api"
	"github.com/wherry-dev/wherry/examples/hosted/provider"
	"github.com/wherry-dev/wherry/examples/hosted/reconciler"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/internal/manager/debugpage"
	metricsserver "github.com/wherry-dev/wherry/manager/metrics/server"
	"github.com/wherry-dev/wherry/test/envtest"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

const (
	exampleDir   = "../../../examples/hosted"
	crdDir       = exampleDir + "/api"
	pollInterval = 500 * time.Millisecond // how often the operator asks the provider
)

var (
	scheme  = apiutil.DefaultScheme()
	cluster = &envtest.Environment{CRDDirectoryPaths: []string{crdDir}}
	config  *rest.Config  // has all permissions
	live    client.Client // has no cache
)

func TestMain(m *testing.M) {
	ctrl.SetLogger(logr.Discard())
	// The tests mostly wait, so run four at once. A -parallel flag overrides this.
	if err := errors.Join(api.AddToScheme(scheme), flag.Set("test.parallel", "4")); err != nil {
		panic(err)
	}
	os.Exit(harness.Run(m, cluster, func(admin *rest.Config) (err error) {
		config = admin
		live, err = client.New(admin, client.Options{Scheme: scheme})
		return err
	}))
}

// managerOptions returns the options of a manager that does not cache Secrets.
func managerOptions() ctrl.Options {
	return ctrl.Options{
		Scheme:  scheme,
		Metrics: metricsserver.Options{BindAddress: "0"},
		Client:  client.Options{Cache: &client.CacheOptions{DisableFor: []client.Object{&corev1.Secret{}}}},
	}
}

// newCredentialsAndDatabase returns a Secret with the provider's token, and a Database that uses
// it.
func newCredentialsAndDatabase(namespace string) (*corev1.Secret, *api.Database) {
	credentials := &corev1.Secret{ObjectMeta: ctrl.ObjectMeta{Namespace: namespace, Name: "provider"}}
	credentials.StringData = map[string]string{"token": provider.FakeToken}
	db := &api.Database{ObjectMeta: ctrl.ObjectMeta{Namespace: namespace, Name: "shop"}}
	db.Spec = api.DatabaseSpec{Gigabytes: 10, Credentials: "provider", DeletionPolicy: "Delete"}
	return credentials, db
}

// fixture is a namespace with credentials, a fake provider and a running operator.
type fixture struct {
	*testing.T
	fake        provider.Fake
	db          *api.Database // does not exist until createDatabase is called
	credentials *corev1.Secret
	page        *debugpage.Page

	url          string // the address of the provider
	createWait   time.Duration
	stopOperator func()

	mu           sync.Mutex
	requestTimes []time.Time // when the provider got each request
	intercept    func(http.ResponseWriter, *http.Request) (answered bool)
}

// newFixture returns a fixture whose CreateWait is longer than any test.
func newFixture(t *testing.T) *fixture { return newFixtureWithCreateWait(t, time.Hour) }

// newFixtureWithCreateWait marks the test as parallel, and starts the provider and the operator.
// createWait is how long the operator waits for a creation whose outcome it does not know.
func newFixtureWithCreateWait(t *testing.T, createWait time.Duration) *fixture {
	t.Parallel()
	namespace := &corev1.Namespace{ObjectMeta: ctrl.ObjectMeta{GenerateName: "hosted-"}}
	harness.Must(t, live.Create(t.Context(), namespace))
	f := &fixture{T: t, createWait: createWait}
	f.credentials, f.db = newCredentialsAndDatabase(namespace.Name)
	harness.Must(t, live.Create(t.Context(), f.credentials))
	server := httptest.NewServer(f)
	t.Cleanup(server.Close)

	f.url = server.URL
	f.startOperator(f.url)
	return f
}

// startOperator starts an operator that calls the provider at url. It runs until the test ends or
// calls f.stopOperator.
func (f *fixture) startOperator(url string) {
	f.Helper()
	f.page = debugpage.New(func() debugpage.Process { return debugpage.Process{} })
	options := managerOptions()
	options.Controller.DebugPage = f.page
	options.Cache.DefaultNamespaces = map[string]cache.Config{f.db.Namespace: {}}
	mgr, err := ctrl.NewManager(config, options)
	harness.Must(f, err)
	r := &reconciler.Reconciler{
		Client: mgr.GetClient(),
		Options: &external.Options{
			URL: url, KeyPrefix: "test", Poll: pollInterval, CreateWait: f.createWait, Timeout: harness.Timeout,
		},
	}
	harness.Must(f, r.SetupWithManager(mgr))

	ctx, cancel := context.WithCancel(f.Context())
	ended := make(chan error, 1)
	go func() { ended <- mgr.Start(ctx) }()
	f.stopOperator = sync.OnceFunc(func() {
		cancel()
		harness.Must(f, <-ended)
	})
	f.Cleanup(f.stopOperator)
}

// ServeHTTP records a request, and passes it to the fake provider unless the test intercepts it.
func (f *fixture) ServeHTTP(res http.ResponseWriter, req *http.Request) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.requestTimes = append(f.requestTimes, time.Now())
	if f.intercept == nil || !f.intercept(res, req) {
		f.fake.ServeHTTP(res, req)
	}
}

// interceptRequests sets a function that can answer requests in place of the provider. It runs with
// f.mu locked. Pass nil to remove it.
func (f *fixture) interceptRequests(intercept func(http.ResponseWriter, *http.Request) (answered bool)) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.intercept = intercept
}

func (f *fixture) requestCount() int {
	f.mu.Lock()
	defer f.mu.Unlock()
	return len(f.requestTimes)
}

// awaitMoreRequests waits until the provider has received this many further requests.
func (f *fixture) awaitMoreRequests(more int) {
	f.Helper()
	want := f.requestCount() + more
	harness.Within(f, harness.Timeout, "requests to the provider", func() bool { return f.requestCount() >= want })
}

func (f *fixture) createDatabase() {
	f.Helper()
	harness.Must(f, live.Create(f.Context(), f.db))
}

// deleteDatabaseAndWait deletes the Database object, and waits until its clean-up has finished.
func (f *fixture) deleteDatabaseAndWait() {
	f.Helper()
	harness.Must(f, live.Delete(f.Context(), f.db))
	f.awaitGone(f.db)
}

func (f *fixture) mergePatch(obj client.Object, patch string) {
	f.Helper()
	harness.Must(f, live.Patch(f.Context(), obj, client.RawPatch(types.MergePatchType, []byte(patch))))
}

// awaitReadyReason waits until the condition Ready has a reason for the current generation.
func (f *fixture) awaitReadyReason(reason string) {
	f.Helper()
	harness.Eventually(f, "the reason "+reason, func() error {
		harness.Must(f, live.Get(f.Context(), client.ObjectKeyFromObject(f.db), f.db))
		ready := meta.FindStatusCondition(f.db.Status.Conditions, "Ready")
		isCurrent := ready != nil && ready.ObservedGeneration == f.db.Generation
		if !isCurrent || ready.Reason != reason {
			return fmt.Errorf("the status is %+v", f.db.Status)
		}
		return nil
	})
}

func (f *fixture) awaitGone(obj client.Object) {
	f.Helper()
	harness.Eventually(f, obj.GetName()+" is gone", func() error {
		err := live.Get(f.Context(), client.ObjectKeyFromObject(obj), obj)
		if apierrors.IsNotFound(err) {
			return nil
		}
		return fmt.Errorf("got error %v and the object %+v, want NotFound", err, obj)
	})
}

func (f *fixture) readSecret(name string) *corev1.Secret {
	f.Helper()
	secret := &corev1.Secret{}
	harness.Must(f, live.Get(f.Context(), client.ObjectKey{Namespace: f.db.Namespace, Name: name}, secret))
	return secret
}

// awaitEvent waits for an event with this reason, and returns the notes of all of them.
func (f *fixture) awaitEvent(reason string) string {
	f.Helper()
	var notes []string
	harness.Within(f, harness.Timeout, "the event "+reason, func() bool {
		var all eventsv1.EventList
		harness.Must(f, live.List(f.Context(), &all, client.InNamespace(f.db.Namespace)))
		for _, e := range all.Items {
			if e.Reason == reason {
				notes = append(notes, e.Note)
			}
		}
		return len(notes) > 0
	})
	return strings.Join(notes, "; ")
}

// databases counts the databases that the provider has ever created, and those that it still has.
type databases struct{ created, remaining int }

func (f *fixture) expectAtProvider(want databases) {
	f.Helper()
	got := databases{created: f.fake.Created(), remaining: len(f.fake.Databases())}
	expect.Equal(f, "databases at the provider", got, want)
}

// awaitConnection waits until the connection Secret has the host and the password of the database.
func (f *fixture) awaitConnection() {
	f.Helper()
	harness.Within(f, harness.Timeout, "the connection Secret fits the database", func() bool {
		db, secret := f.fake.Databases()[0], f.readSecret("shop-connection")
		return string(secret.Data["password"]) == db.Password && string(secret.Data["host"]) == db.Host
	})
}
