// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package debugpage_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/go-logr/logr"
	corev1 "k8s.io/api/core/v1"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/client-go/rest"

	"github.com/wherry-dev/wherry/controller/builder"
	"github.com/wherry-dev/wherry/controller/reconcile"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/internal/manager/debugpage"
	"github.com/wherry-dev/wherry/manager"
	"github.com/wherry-dev/wherry/manager/config"
	metricsserver "github.com/wherry-dev/wherry/manager/metrics/server"
	"github.com/wherry-dev/wherry/test/envtest"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

// A replica is a manager with a debug page, on a real server.
type replica struct {
	manager.Manager
	t *testing.T
}

func newReplica(t *testing.T, server *rest.Config, options manager.Options) *replica {
	options.Logger = logr.Discard()
	options.Metrics, options.PprofBindAddress = metricsserver.Options{BindAddress: "0"}, "127.0.0.1:0"
	mgr, err := manager.New(server, options)
	must(t, err)
	must(t, corev1.AddToScheme(mgr.GetScheme()))
	return &replica{Manager: mgr, t: t}
}

// withElection returns the options of a replica that competes for the Lease with the given name.
func withElection(lease string) manager.Options {
	return manager.Options{
		LeaderElection: true, LeaderElectionNamespace: "default", LeaderElectionID: lease,
		LeaseDuration: new(2 * patience), RenewDeadline: new(patience),
	}
}

func (r *replica) configMaps(name string) *builder.Builder {
	return builder.ControllerManagedBy(r).Named(name).For(&corev1.ConfigMap{})
}

func (r *replica) start() {
	ctx, stop := context.WithCancel(r.t.Context())
	ended := make(chan error, 1)
	go func() { ended <- r.Start(ctx) }()
	r.t.Cleanup(func() {
		stop()
		must(r.t, <-ended)
	})
}

// await waits until the page at path has all the texts, whatever its line breaks, and returns it.
func (r *replica) await(path string, texts ...string) (page string) {
	r.t.Helper()
	harness.Eventually(r.t, "the page /"+path, func() error {
		answer := httptest.NewRecorder()
		r.GetControllerOptions().DebugPage.ServeHTTP(answer, httptest.NewRequest(http.MethodGet, debugpage.Path+path, nil))
		page = strings.Join(strings.Fields(answer.Body.String()), " ")
		for _, text := range texts {
			if !strings.Contains(page, text) {
				return fmt.Errorf("it lacks %q:\n%s", text, answer.Body)
			}
		}
		return nil
	})
	return page
}

// expectInBrowser checks in a subtest that a browser shows text on the overview.
func (r *replica) expectInBrowser(name, text string) {
	r.t.Run(name, func(t *testing.T) {
		server := httptest.NewServer(r.GetControllerOptions().DebugPage)
		defer server.Close()
		browser := startChromium(t)

		browser.open(t, server.URL+debugpage.Path)
		browser.screenshot(t, name)

		expect.Contains(t, "page", browser.eval(t, "document.querySelector('main').innerText"), text)
	})
}

var doNothing = reconcile.Func(func(context.Context, reconcile.Request) (reconcile.Result, error) {
	return reconcile.Result{}, nil
})

// The page says why an operator does nothing, and stops saying so once the cause is gone.
func TestOperatorThatDoesNothing(t *testing.T) {
	env := &envtest.Environment{}
	server := harness.Start(t, env)

	t.Run("a CRD is missing", func(t *testing.T) { checkMissingCRD(t, server) })
	t.Run("the server is out of a standby's reach", func(t *testing.T) { checkWarmStandby(t, server) })
	t.Run("Leases are forbidden", func(t *testing.T) {
		user, err := env.AddUser(envtest.User{Name: "operator"}, nil)
		must(t, err)
		r := newReplica(t, user.Config(), withElection("forbidden"))
		must(t, r.configMaps("sites").Complete(doNothing))
		r.start()

		page := r.await("", "PROBLEMS", `User "operator" cannot get resource "leases"`, "Leader: not known.")

		expect.Equal(t, "the page names another process", strings.Contains(page, "another process"), false)
		r.await("?format=json", `"error": "read lease default/forbidden`)
		r.await("sites", "PROBLEMS", `User "operator" cannot get resource "leases"`)
		r.expectInBrowser("lease", "cannot acquire or renew")
	})
	t.Run("a kind is forbidden", func(t *testing.T) {
		user, err := env.AddUser(envtest.User{Name: "stranger"}, nil)
		must(t, err)
		r := newReplica(t, user.Config(), manager.Options{})
		must(t, r.configMaps("sites").Complete(doNothing))
		r.start()

		r.await("sites", "PROBLEMS", "cannot list or watch", `User "stranger" cannot`)
	})
}

func checkMissingCRD(t *testing.T, server *rest.Config) {
	kind := func(name string) *unstructured.Unstructured {
		return &unstructured.Unstructured{Object: map[string]any{"apiVersion": "example.com/v1", "kind": name}}
	}
	r := newReplica(t, server, manager.Options{})
	must(t, builder.ControllerManagedBy(r).Named("widgets").For(kind("Widget")).Complete(doNothing))
	must(t, r.configMaps("owner").Owns(kind("Widget")).Complete(doNothing))
	must(t, r.configMaps("optional").Owns(kind("Monitor"), builder.Optional).Complete(doNothing))
	r.start()

	for _, name := range []string{"widgets", "owner"} {
		r.await(name, "PROBLEMS", `no matches for kind "Widget"`, "install its CustomResourceDefinition")
		r.await(name, "Not started: it waits for the cache to sync for kind source: *unstructured.Unstructured[example.com/v1 Widget].")
	}
	r.await("?format=json", `"watchErrors"`, `no matches for kind \"Widget\"`)
	r.await("optional", "No problems.", "1 worker busy")
	r.expectInBrowser("crd", `no matches for kind "Widget"`)

	install := envtest.CRDInstallOptions{CRDs: []*apiextensionsv1.CustomResourceDefinition{{
		Name: "widgets.example.com",
		Spec: apiextensionsv1.CustomResourceDefinitionSpec{
			Group: "example.com", Scope: apiextensionsv1.NamespaceScoped,
			Names: apiextensionsv1.CustomResourceDefinitionNames{Kind: "Widget", Plural: "widgets"},
			Versions: []apiextensionsv1.CustomResourceDefinitionVersion{{
				Name: "v1", Served: true, Storage: true,
				Schema: &apiextensionsv1.CustomResourceValidation{OpenAPIV3Schema: &apiextensionsv1.JSONSchemaProps{Type: "object"}},
			}},
		},
	}}}
	_, err := envtest.InstallCRDs(server, install)
	must(t, err)
	r.await("", "No problems.", "WIDGETS 0 of 1 worker busy")

	must(t, envtest.UninstallCRDs(server, install))
	r.await("widgets", "PROBLEMS", "cannot list or watch")
}

// A cable fails all new requests while it is cut.
type cable struct {
	http.RoundTripper
	isCut *atomic.Bool
}

func (c cable) RoundTrip(req *http.Request) (*http.Response, error) {
	if c.isCut.Load() {
		return nil, errors.New("the network is down")
	}
	return c.RoundTripper.RoundTrip(req)
}

func checkWarmStandby(t *testing.T, server *rest.Config) {
	leader := newReplica(t, server, withElection("standby"))
	leader.start()
	leader.await("", "Leader: this process")

	var isCut atomic.Bool
	throughCable := rest.CopyConfig(server)
	throughCable.Wrap(func(next http.RoundTripper) http.RoundTripper { return cable{next, &isCut} })
	options := withElection("standby")
	options.Controller = config.Controller{EnableWarmup: new(true)}
	options.RetryPeriod = new(200 * time.Millisecond)
	standby := newReplica(t, throughCable, options)
	must(t, standby.configMaps("sites").Complete(doNothing))
	standby.start()

	standby.await("", "No problems.", "Leader: another process", "Not started: it has warmed up, and waits for leadership.")
	standby.expectInBrowser("standby", "Not started")

	isCut.Store(true)
	for _, path := range []string{"", "sites"} {
		standby.await(path, "PROBLEMS", "the network is down", "Leader: not known, but last seen was")
	}

	isCut.Store(false)
	standby.await("", "No problems.", "Leader: another process")
}
