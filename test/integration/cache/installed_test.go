// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache_test

import (
	"context"
	"strings"
	"testing"
	"time"

	rbacv1 "k8s.io/api/rbac/v1"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/rest"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/cache/cacheapi"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/apiutil"
	"github.com/wherry-dev/wherry/controller/reconcile"
	"github.com/wherry-dev/wherry/internal/expect"
	managerconfig "github.com/wherry-dev/wherry/manager/config"
	"github.com/wherry-dev/wherry/manager/metrics/server"
	"github.com/wherry-dev/wherry/test/envtest"
)

// resumeTimeout is the time in which a kind must be cached again once it is available. It includes
// the longest delay between two attempts.
const resumeTimeout = time.Minute

// syncTimeout is long enough for the server to refuse a kind at least once.
const syncTimeout = 6 * time.Second

func installCRD(t *testing.T, crd *apiextensionsv1.CustomResourceDefinition) {
	t.Helper()
	_, err := envtest.InstallCRDs(config, envtest.CRDInstallOptions{
		CRDs: []*apiextensionsv1.CustomResourceDefinition{crd},
	})
	must(t, err)
}

// uninstallCRD deletes a CRD, and waits until it is gone.
func uninstallCRD(t *testing.T, crd *apiextensionsv1.CustomResourceDefinition) {
	t.Helper()
	must(t, envtest.UninstallCRDs(config, envtest.CRDInstallOptions{
		CRDs: []*apiextensionsv1.CustomResourceDefinition{crd},
	}))
	eventually(t, resumeTimeout, "the CRD is gone", func() bool {
		err := live.Get(t.Context(), client.ObjectKeyFromObject(crd),
			&apiextensionsv1.CustomResourceDefinition{})
		return apierrors.IsNotFound(err)
	})
}

// TestKindGoesAndComesBack checks that a kind whose definition was deleted is cached again when it
// comes back, in each form. The objects are removed, handlers get the new ones, and reads return
// them. Until then, the informer reports that its kind is missing.
func TestKindGoesAndComesBack(t *testing.T) {
	t.Parallel() // it waits most of the time
	for _, as := range []apiutil.Form{apiutil.Unstructured, apiutil.Metadata} {
		form := kindForm{widgetKind.GroupVersion().WithKind("Gadget"), as}
		t.Run(form.String(), func(t *testing.T) { goesAndComesBack(t, form) })
	}
}

func goesAndComesBack(t *testing.T, form kindForm) {
	gadgets, writable := newCRD("gadgets", "Gadget"), kindForm{form.kind, apiutil.Unstructured}
	installCRD(t, gadgets.DeepCopy())
	ns := createNamespace(t)
	must(t, live.Create(t.Context(), writable.object(ns, "one", "of", ns)))

	cl := startCluster(t, config)
	expectElements(t, "at the beginning", form.listKeys(t, cl.GetClient()), ns+"/one")
	events := recordEvents(t, cl, form, client.MatchingLabels{"of": ns})
	expectElements(t, "the first object", events.take(t, 1), "add "+ns+"/one")

	// Without the CRD, the cache is empty, and the informer has an error.
	uninstallCRD(t, gadgets)
	expectElements(t, "events after the CRD's removal", events.take(t, 1), "delete "+ns+"/one")
	inf, err := cl.GetCache().GetInformer(t.Context(), form.empty())
	must(t, err)
	status := inf.(cacheapi.ErrorReporter)
	eventually(t, resumeTimeout, "the informer reports that its kind is gone", func() bool {
		return apierrors.IsNotFound(status.LastError())
	})
	expectElements(t, "while the kind is gone", form.listKeys(t, cl.GetClient()))

	// The same informer recovers when the CRD is back.
	installCRD(t, gadgets.DeepCopy())
	must(t, live.Create(t.Context(), writable.object(ns, "two", "of", ns)))
	eventually(t, resumeTimeout, "the kind is cached again", func() bool {
		return form.exists(t, cl.GetClient(), ns, "two")
	})
	expectElements(t, "the new object", events.take(t, 1), "add "+ns+"/two")
	eventually(t, resumeTimeout, "the informer reports no error", func() bool {
		return status.LastError() == nil
	})
	uninstallCRD(t, gadgets)
}

// sendKeysTo returns a reconciler that sends each key to a channel, unless that would block.
func sendKeysTo(keys chan<- string) reconcile.Func {
	return func(_ context.Context, req reconcile.Request) (reconcile.Result, error) {
		select {
		case keys <- req.String():
		default:
		}
		return reconcile.Result{}, nil
	}
}

// newManagerWatching returns a manager with one controller. It is not started.
func newManagerWatching(
	t *testing.T, cfg *rest.Config, form kindForm, timeout time.Duration,
) (ctrl.Manager, <-chan string) {
	t.Helper()
	skip := true
	mgr, err := ctrl.NewManager(cfg, ctrl.Options{
		Scheme: scheme, Metrics: server.Options{BindAddress: "0"},
		Client:     client.Options{Cache: &client.CacheOptions{Unstructured: true}},
		Controller: managerconfig.Controller{CacheSyncTimeout: timeout, SkipNameValidation: &skip},
	})
	must(t, err)
	keys := make(chan string, 1)
	must(t, ctrl.NewControllerManagedBy(mgr).Named("late").For(form.empty()).Complete(sendKeysTo(keys)))
	return mgr, keys
}

// TestSourcesWaitReadsFail checks a kind that is not installed or not allowed yet. A source waits
// for it until its sync timeout, and then the manager stops with the server's error. A read fails
// at once with that error.
func TestSourcesWaitReadsFail(t *testing.T) {
	t.Parallel() // it waits most of the time
	unauthorized := rest.CopyConfig(config)
	unauthorized.Impersonate = rest.ImpersonationConfig{UserName: "late"}
	ns := createNamespace(t)

	tests := map[string]unavailableKind{
		"not installed": {
			config:        config,
			form:          kindForm{widgetKind.GroupVersion().WithKind("Gizmo"), apiutil.Unstructured},
			makeAvailable: func(t *testing.T) { installCRD(t, newCRD("gizmos", "Gizmo")) },
			isWantedError: meta.IsNoMatchError,
			wantInError:   "Gizmo",
		},
		"not allowed": {
			config:        unauthorized,
			form:          typedWidget,
			makeAvailable: func(t *testing.T) { grant(t, "late", "widgets") },
			isWantedError: apierrors.IsForbidden,
			wantInError:   "widgets",
		},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			testUnavailableKind(t, ns, test)
		})
	}
}

// unavailableKind is a kind that a client with config cannot read until makeAvailable is called.
type unavailableKind struct {
	config        *rest.Config
	form          kindForm
	makeAvailable func(*testing.T)
	isWantedError func(error) bool
	wantInError   string
}

func testUnavailableKind(t *testing.T, ns string, test unavailableKind) {
	expectRefusal := func(what string, err error) {
		t.Helper()
		if !test.isWantedError(err) || !strings.Contains(err.Error(), test.wantInError) {
			t.Errorf("%s: got %v, want the server's error about %s", what, err, test.wantInError)
		}
	}

	// A manager with a short sync timeout gives up.
	mgr, _ := newManagerWatching(t, test.config, test.form, syncTimeout)
	expectRefusal("Start", mgr.Start(t.Context()))

	// One with a long timeout keeps waiting, but its reads do not.
	mgr, reconciled := newManagerWatching(t, test.config, test.form, 2*resumeTimeout)
	runManager(t, mgr)
	began := time.Now()
	key := client.ObjectKey{Namespace: ns, Name: "one"}
	expectRefusal("Get", mgr.GetClient().Get(t.Context(), key, test.form.empty()))
	if took := time.Since(began); took > 20*time.Second {
		t.Errorf("Get failed after %s, want at once", took)
	}

	// Its controller starts once the kind is available.
	time.Sleep(3 * time.Second) // lets the server refuse the source several times
	test.makeAvailable(t)
	must(t, live.Create(t.Context(), kindForm{test.form.kind, apiutil.Unstructured}.object(ns, "one")))
	select {
	case <-reconciled:
	case <-time.After(resumeTimeout):
		t.Fatal("the source did not start when the kind was available")
	}
	expect.Equal(t, "the object is cached", test.form.exists(t, mgr.GetClient(), ns, "one"), true)
}

// grant allows a user everything with a resource in the group of Widget.
func grant(t *testing.T, user, resource string) {
	t.Helper()
	name := metav1.ObjectMeta{Name: user + "-" + resource}
	must(t, live.Create(t.Context(), &rbacv1.ClusterRole{ObjectMeta: name, Rules: []rbacv1.PolicyRule{
		{APIGroups: []string{widgetKind.Group}, Resources: []string{resource}, Verbs: []string{"*"}},
	}}))
	must(t, live.Create(t.Context(), &rbacv1.ClusterRoleBinding{
		ObjectMeta: name,
		RoleRef:    rbacv1.RoleRef{APIGroup: rbacv1.GroupName, Kind: "ClusterRole", Name: name.Name},
		Subjects:   []rbacv1.Subject{{APIGroup: rbacv1.GroupName, Kind: "User", Name: user}},
	}))
}
