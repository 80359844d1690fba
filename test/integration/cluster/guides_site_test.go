// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cluster_test

import (
	"fmt"
	"strings"
	"sync"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/examples/guides/v1alpha1"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/test/envtest"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

// siteClient installs the CRD of Site, the custom resource of the guides. It returns a client that
// knows this kind and has no cache.
var siteClient = sync.OnceValues(func() (client.Client, error) {
	crds := envtest.CRDInstallOptions{
		Paths:   []string{"../../../examples/guides/v1alpha1/sites.yaml"},
		MaxTime: harness.Timeout,
	}
	_, err := envtest.InstallCRDs(env.Config, crds)
	if err != nil {
		return nil, err
	}

	scheme := runtime.NewScheme()
	groups := runtime.NewSchemeBuilder(
		corev1.AddToScheme, appsv1.AddToScheme, batchv1.AddToScheme, v1alpha1.AddToScheme,
	)
	err = groups.AddToScheme(scheme)
	if err != nil {
		return nil, err
	}
	return client.New(env.Config, client.Options{Scheme: scheme})
})

// siteFixture is a namespace with the Site "blog". Its methods end the test if a request fails.
type siteFixture struct {
	*testing.T
	live client.Client // reads from the server, not from a cache
	site *v1alpha1.Site
}

// newSiteFixture marks the test as parallel, and creates the namespace and the Site.
func newSiteFixture(t *testing.T) *siteFixture {
	t.Parallel()
	live, err := siteClient()
	harness.Must(t, err)

	ns := &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{GenerateName: "guide-"}}
	create(t, ns)
	site := &v1alpha1.Site{
		ObjectMeta: metav1.ObjectMeta{Namespace: ns.Name, Name: "blog"},
		Spec:       v1alpha1.SiteSpec{Image: "example.com/blog:1", SecretName: "login"},
	}
	harness.Must(t, live.Create(t.Context(), site))
	return &siteFixture{T: t, live: live, site: site}
}

// objectMeta names an object in the fixture's namespace.
func (f *siteFixture) objectMeta(name string) metav1.ObjectMeta {
	return metav1.ObjectMeta{Namespace: f.site.Namespace, Name: name}
}

// startManager runs a manager for the fixture's namespace until the test ends.
func (f *siteFixture) startManager(changes ...func(*ctrl.Options)) ctrl.Manager {
	options := ctrl.Options{Scheme: f.live.Scheme()}
	options.Metrics.BindAddress = "0"
	options.Controller.SkipNameValidation = new(true)
	options.Cache.DefaultNamespaces = map[string]cache.Config{f.site.Namespace: {}}
	for _, change := range changes {
		change(&options)
	}

	mgr, err := ctrl.NewManager(env.Config, options)
	harness.Must(f, err)

	stopped := make(chan error, 1)
	go func() { stopped <- mgr.Start(f.Context()) }()
	f.Cleanup(func() { harness.Must(f, <-stopped) })
	f.require(mgr.GetCache().WaitForCacheSync(f.Context()), "the cache starts")
	return mgr
}

// require ends the test unless ok is true.
func (f *siteFixture) require(ok bool, what string) {
	f.Helper()
	if !ok {
		f.Fatalf("not true: %s", what)
	}
}

// exists reports whether obj is on the server. If so, it updates obj with the stored state.
func (f *siteFixture) exists(obj client.Object) bool {
	f.Helper()
	err := f.live.Get(f.Context(), client.ObjectKeyFromObject(obj), obj)
	harness.Must(f, client.IgnoreNotFound(err))
	return err == nil
}

// reload updates obj with the stored state. The object must exist.
func (f *siteFixture) reload(obj client.Object) {
	f.Helper()
	harness.Must(f, f.live.Get(f.Context(), client.ObjectKeyFromObject(obj), obj))
}

// requireAbsent ends the test if obj is on the server.
func (f *siteFixture) requireAbsent(obj client.Object) {
	f.Helper()
	if f.exists(obj) {
		f.Fatalf("%T %s exists, want it to be absent", obj, obj.GetName())
	}
}

// expectUnchanged fails if somebody has written or deleted obj since it was read.
func (f *siteFixture) expectUnchanged(obj client.Object) {
	f.Helper()
	version := obj.GetResourceVersion()
	f.reload(obj)
	expect.Equal(f, "resourceVersion of "+obj.GetName(), obj.GetResourceVersion(), version)
}

// createForNamespace creates objects from YAML in which $NAMESPACE stands for the fixture's
// namespace.
func (f *siteFixture) createForNamespace(manifests ...string) {
	f.Helper()
	for _, manifest := range manifests {
		create(f.T, objectFromYAML(f.T, strings.ReplaceAll(manifest, "$NAMESPACE", f.site.Namespace)))
	}
}

func (f *siteFixture) mergePatch(obj client.Object, body string) {
	f.Helper()
	harness.Must(f, f.live.Patch(f.Context(), obj, client.RawPatch(types.MergePatchType, []byte(body))))
}

func (f *siteFixture) delete(obj client.Object) {
	f.Helper()
	harness.Must(f, f.live.Delete(f.Context(), obj))
}

func (f *siteFixture) awaitGone(obj client.Object) {
	f.Helper()
	harness.Within(f, harness.Timeout, obj.GetName()+" is gone", func() bool { return !f.exists(obj) })
}

// awaitObject reads obj until it exists and ok returns true.
func (f *siteFixture) awaitObject(obj client.Object, what string, ok func() bool) {
	f.Helper()
	harness.Within(f, harness.Timeout, obj.GetName()+" "+what, func() bool {
		return f.exists(obj) && ok()
	})
}

// awaitTerminating waits until obj is deleted, but still held by a finalizer.
func (f *siteFixture) awaitTerminating(obj client.Object) {
	f.Helper()
	f.awaitObject(obj, "is being deleted", func() bool { return obj.GetDeletionTimestamp() != nil })
}

// awaitCondition waits until a condition of the Site is true for its current generation, and the
// condition's "reason: message" contains text.
func (f *siteFixture) awaitCondition(condition, text string) {
	f.Helper()
	eventually(f, condition+" with "+text, func() error {
		f.reload(f.site)
		got := meta.FindStatusCondition(f.site.Status.Conditions, condition)
		isCurrent := got != nil && got.ObservedGeneration == f.site.Generation
		isTrue := isCurrent && got.Status == metav1.ConditionTrue
		if !isTrue || !strings.Contains(got.Reason+": "+got.Message, text) {
			return fmt.Errorf("the status is %+v", f.site.Status)
		}
		return nil
	})
}
