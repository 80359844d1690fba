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
	"github.com/wherry-dev/wherry/controller/predicate"
	"github.com/wherry-dev/wherry/controller/reconcile"
	managerconfig "github.com/wherry-dev/wherry/manager/config"
	"github.com/wherry-dev/wherry/manager/metrics/server"
	"github.com/wherry-dev/wherry/test/envtest"
)

// resumes is the time in which a kind must be cached again once it is available. It includes the longest delay between two
// attempts.
const resumes = time.Minute

// syncTimeout is the sync timeout of the first manager. The server refuses the kind at least once in this time.
const syncTimeout = 6 * time.Second

func install(t *testing.T, crd *apiextensionsv1.CustomResourceDefinition) {
	t.Helper()
	_, err := envtest.InstallCRDs(config, envtest.CRDInstallOptions{CRDs: []*apiextensionsv1.CustomResourceDefinition{crd}})
	must(t, err)
}

func uninstall(t *testing.T, crd *apiextensionsv1.CustomResourceDefinition) {
	t.Helper()
	must(t, envtest.UninstallCRDs(config, envtest.CRDInstallOptions{CRDs: []*apiextensionsv1.CustomResourceDefinition{crd}}))
	eventually(t, resumes, "the definition is still there", func() bool {
		err := live.Get(t.Context(), client.ObjectKeyFromObject(crd), &apiextensionsv1.CustomResourceDefinition{})
		return apierrors.IsNotFound(err)
	})
}

// TestKindGoesAndComesBack checks that a kind whose definition was deleted is cached again when it comes back, in each form. The
// objects are removed, handlers get the new ones, and reads return them. Until then, the informer reports that its kind is missing.
func TestKindGoesAndComesBack(t *testing.T) {
	t.Parallel() // it waits most of the time
	for _, form := range []apiutil.Form{apiutil.Unstructured, apiutil.Metadata} {
		s := shape{widgetKind.GroupVersion().WithKind("Gadget"), form}
		t.Run(s.String(), func(t *testing.T) { goesAndComesBack(t, s) })
	}
}

func goesAndComesBack(t *testing.T, s shape) {
	gadgets, raw := definition("gadgets", "Gadget"), shape{s.kind, apiutil.Unstructured}
	install(t, gadgets.DeepCopy())
	ns := namespace(t)
	must(t, live.Create(t.Context(), raw.object(ns, "one", "of", ns)))
	cl := start(t, config)
	want(t, "at the beginning", s.listed(t, cl.GetClient()), ns+"/one")
	log := recordEvents(t, cl, s, client.MatchingLabels{"of": ns})
	want(t, "the first object", log.take(t, 1), "add "+ns+"/one")

	uninstall(t, gadgets)
	want(t, "with the definition the objects go", log.take(t, 1), "delete "+ns+"/one")
	inf, err := cl.GetCache().GetInformer(t.Context(), s.object("", ""))
	must(t, err)
	status := inf.(cacheapi.ErrorReporter)
	eventually(t, resumes, "the informer does not say that its kind is gone", func() bool { return apierrors.IsNotFound(status.LastError()) })
	want(t, "while the kind is gone", s.listed(t, cl.GetClient()))

	install(t, gadgets.DeepCopy())
	must(t, live.Create(t.Context(), raw.object(ns, "two", "of", ns)))
	eventually(t, resumes, "the kind is not cached again", func() bool { return s.exists(t, cl.GetClient(), ns, "two") })
	want(t, "the new object", log.take(t, 1), "add "+ns+"/two")
	eventually(t, resumes, "the informer still reports an error", func() bool { return status.LastError() == nil })
	uninstall(t, gadgets)
}

// counted returns a reconciler that sends each key.
func counted(keys chan<- string) reconcile.Func {
	return func(_ context.Context, req reconcile.Request) (reconcile.Result, error) {
		select {
		case keys <- req.String():
		default:
		}
		return reconcile.Result{}, nil
	}
}

// watching returns a manager with one controller, which reconciles only the objects in ns, because other tests leave objects of
// the same kind on the server. The manager is not started.
func watching(t *testing.T, cfg *rest.Config, s shape, ns string, timeout time.Duration) (ctrl.Manager, <-chan string) {
	t.Helper()
	skip := true
	mgr, err := ctrl.NewManager(cfg, ctrl.Options{
		Scheme: scheme, Metrics: server.Options{BindAddress: "0"},
		Client:     client.Options{Cache: &client.CacheOptions{Unstructured: true}},
		Controller: managerconfig.Controller{CacheSyncTimeout: timeout, SkipNameValidation: &skip},
	})
	must(t, err)
	keys := make(chan string, 1)
	inNamespace := predicate.NewPredicateFuncs(func(obj client.Object) bool { return obj.GetNamespace() == ns })
	must(t, ctrl.NewControllerManagedBy(mgr).Named("late").For(s.object("", "")).WithEventFilter(inNamespace).Complete(counted(keys)))
	return mgr, keys
}

// TestSourcesWaitReadsFail checks a kind that is not installed or not allowed yet. A source waits for it until its sync timeout,
// and then the manager stops with the server's error. A read fails at once with that error.
func TestSourcesWaitReadsFail(t *testing.T) {
	t.Parallel() // it waits most of the time
	gizmos := definition("gizmos", "Gizmo")
	gizmo := shape{widgetKind.GroupVersion().WithKind("Gizmo"), apiutil.Unstructured}
	late := rest.CopyConfig(config)
	late.Impersonate = rest.ImpersonationConfig{UserName: "late"}
	ns := namespace(t)
	for _, c := range []struct {
		name   string
		config *rest.Config
		shape  shape
		allow  func(t *testing.T)
		reason func(error) bool
		says   string
	}{
		{"not installed", config, gizmo, func(t *testing.T) { install(t, gizmos) }, meta.IsNoMatchError, "Gizmo"},
		{"not allowed", late, shape{widgetKind, apiutil.Typed}, func(t *testing.T) { grant(t, "late", "widgets") }, apierrors.IsForbidden, "widgets"},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			mgr, _ := watching(t, c.config, c.shape, ns, syncTimeout)
			err := mgr.Start(t.Context())
			if !c.reason(err) || !strings.Contains(err.Error(), c.says) {
				t.Errorf("past the sync timeout the manager ended with %v", err)
			}

			mgr, keys := watching(t, c.config, c.shape, ns, 2*resumes)
			manage(t, mgr)
			began := time.Now()
			err = mgr.GetClient().Get(t.Context(), client.ObjectKey{Namespace: ns, Name: "one"}, c.shape.object("", ""))
			if !c.reason(err) || !strings.Contains(err.Error(), c.says) || time.Since(began) > 20*time.Second {
				t.Errorf("after %s a read failed with %v", time.Since(began), err)
			}
			time.Sleep(3 * time.Second) // much longer than a sync takes; the source has been refused several times
			c.allow(t)
			must(t, live.Create(t.Context(), shape{c.shape.kind, apiutil.Unstructured}.object(ns, "one")))
			select {
			case key := <-keys:
				want(t, "the first request", []string{key}, ns+"/one")
			case <-time.After(resumes):
				t.Fatal("the source did not start when the kind was available")
			}
			if !c.shape.exists(t, mgr.GetClient(), ns, "one") {
				t.Error("the object is not in the cache")
			}
		})
	}
}

// grant allows a user everything with a resource in the group of Widget.
func grant(t *testing.T, user, resource string) {
	t.Helper()
	name := metav1.ObjectMeta{Name: user + "-" + resource}
	must(t, live.Create(t.Context(), &rbacv1.ClusterRole{ObjectMeta: name, Rules: []rbacv1.PolicyRule{
		{APIGroups: []string{widgetKind.Group}, Resources: []string{resource}, Verbs: []string{"*"}},
	}}), live.Create(t.Context(), &rbacv1.ClusterRoleBinding{
		ObjectMeta: name, RoleRef: rbacv1.RoleRef{APIGroup: rbacv1.GroupName, Kind: "ClusterRole", Name: name.Name},
		Subjects: []rbacv1.Subject{{APIGroup: rbacv1.GroupName, Kind: "User", Name: user}},
	}))
}
