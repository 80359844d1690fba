// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep_test

import (
	"context"
	"slices"
	"sync"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/fake"
	"github.com/wherry-dev/wherry/controller/controllerutil"
	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/internal/expect"
)

// fixture holds a fake API server with the Site "blog", and is the client that the code under test
// uses to reach it. A test can make a request fail, or act just before it is served. Requests are
// named by verb, kind and name: "apply ConfigMap home", "dry-run create Job run", "list Secret".
// A "live get" or "live list" bypasses the cache.
type fixture struct {
	client.Client // direct access to the server, which is neither recorded nor intercepted

	t    *testing.T
	ctx  context.Context // its logger writes to logged
	site *Site           // the owner of the children
	set  keep.Children

	// Settings that a test may change.
	hooks          map[string]func() error // run before the named request; an error fails it
	failAt         int                     // this request gets errUnavailable, counting from 1
	cache          client.Reader           // serves the reads that are not live
	mutateResponse func(client.Object)     // runs after each apply and each status write
	knowsScopes    bool                    // IsObjectNamespaced works, unlike in the fake client
	hasNoTransform bool                    // the cache confirms that it strips no fields

	// What the code under test has done.
	logged           string
	sentVerbs        []string
	lastBody         map[string]string            // by verb: "apply" or "patch"
	deletionPolicies []metav1.DeletionPropagation // one for each deletion
}

// siteFinalizer is the finalizer that the Site of a fixture starts with.
const siteFinalizer = "example.com/children"

func newFixture(t *testing.T) *fixture {
	scheme := newScheme()
	must(t, batchv1.AddToScheme(scheme))
	server := fake.NewClientBuilder().WithScheme(scheme).WithServerBehaviour(fake.Identity).
		WithReturnManagedFields().WithStatusSubresource(&Site{}).Build()
	kinds := []client.ObjectList{
		&corev1.ConfigMapList{}, &corev1.NamespaceList{}, &corev1.PersistentVolumeClaimList{},
		&corev1.ServiceList{}, &batchv1.JobList{}, &appsv1.StatefulSetList{},
	}
	f := &fixture{
		Client:         server,
		t:              t,
		site:           siteNamed("blog"),
		set:            keep.Children{FieldOwner: "site", Anywhere: true, Kinds: kinds},
		hooks:          map[string]func() error{},
		cache:          server,
		mutateResponse: func(client.Object) {},
		lastBody:       map[string]string{},
	}
	f.ctx = contextLoggingTo(t, &f.logged)
	f.site.Finalizers = []string{siteFinalizer}
	f.createAsUser(f.site)
	return f
}

// apply calls Children.Apply for the Site.
func (f *fixture) apply(children ...client.Object) error {
	return f.set.Apply(f.ctx, f, f.site, allDisposable(children)...)
}

func (f *fixture) mustApply(children ...client.Object) {
	f.t.Helper()
	must(f.t, f.apply(children...))
}

// deleteChildren calls Children.Delete for the Site.
func (f *fixture) deleteChildren(children ...client.Object) error {
	return f.set.Delete(f.ctx, f, f.site, children...)
}

// runInStatus calls keep.Status for the Site.
func (f *fixture) runInStatus(work func(context.Context) error) error {
	return runInStatus(f.ctx, f, f.site, work)
}

// onRequest runs hook before each such request. The test fails if the request is never sent.
func (f *fixture) onRequest(request string, hook func() error) {
	sent := false
	f.hooks[request] = func() error {
		sent = true
		return hook()
	}
	f.t.Cleanup(func() {
		if !sent {
			f.t.Errorf("the request %q was not sent", request)
		}
	})
}

// failRequest answers each such request with err. The test fails if the request is never sent.
func (f *fixture) failRequest(request string, err error) {
	f.onRequest(request, func() error { return err })
}

// beforeNext runs action before the next such request. The test fails if it is never sent.
func (f *fixture) beforeNext(request string, action func()) {
	f.onRequest(request, sync.OnceValue(func() error {
		action()
		return nil
	}))
}

// stopFailing removes all hooks, so that requests are served normally again.
func (f *fixture) stopFailing() { clear(f.hooks) }

// freezeCacheWith makes the cache show only these objects, as they are stored now.
func (f *fixture) freezeCacheWith(objects ...client.Object) {
	frozen := fake.NewClientBuilder().WithScheme(f.Scheme())
	for _, obj := range objects {
		frozen.WithObjects(f.reload(obj))
	}
	f.cache = frozen.Build()
}

// freezeEmptyCache makes the cache show no objects from now on.
func (f *fixture) freezeEmptyCache() { f.freezeCacheWith() }

// createAsUser creates an object as somebody other than the operator.
func (f *fixture) createAsUser(obj client.Object) {
	f.t.Helper()
	must(f.t, f.Client.Create(f.t.Context(), obj, client.FieldOwner("kubectl")))
}

// Merge patches for patchAsUser.
const (
	removeOwners       = `{"metadata":{"ownerReferences":null}}`
	removeFinalizers   = `{"metadata":{"finalizers":null}}`
	setOtherFinalizer  = `{"metadata":{"finalizers":["example.com/other"]}}`
	setOtherOwnerLabel = `{"metadata":{"labels":{"wherry.dev/owner":"other"}}}`
	setOtherController = `{"metadata":{"ownerReferences":[
		{"apiVersion":"v1","kind":"Pod","name":"other","uid":"other","controller":true}]}}`
)

// patchAsUser sends a merge patch as somebody other than the operator, and updates obj.
func (f *fixture) patchAsUser(obj client.Object, body string) {
	f.t.Helper()
	patch := client.RawPatch(types.MergePatchType, []byte(body))
	must(f.t, f.Client.Patch(f.t.Context(), obj, patch, client.FieldOwner("kubectl")))
}

func (f *fixture) deleteAsUser(obj client.Object) {
	f.t.Helper()
	must(f.t, f.Client.Delete(f.t.Context(), obj))
}

// makeTerminating deletes an object, but keeps it from disappearing with a finalizer.
func (f *fixture) makeTerminating(obj client.Object) {
	f.t.Helper()
	f.patchAsUser(obj, setOtherFinalizer)
	f.deleteAsUser(obj)
}

// startDeletingSite gives f.site a deletionTimestamp. Its finalizer keeps it on the server.
func (f *fixture) startDeletingSite() {
	f.t.Helper()
	f.deleteAsUser(f.site)
	f.reload(f.site)
}

// useClusterScopedSite makes a new Site without a namespace the owner.
func (f *fixture) useClusterScopedSite() {
	f.site = &Site{ObjectMeta: metav1.ObjectMeta{Name: "global"}}
	f.createAsUser(f.site)
}

// createLegacyChild stores a child as the operator would have before it used package keep: with
// Create and a controller reference, but without keep's labels.
func (f *fixture) createLegacyChild(child client.Object) {
	must(f.t, controllerutil.SetControllerReference(f.site, child, f.Scheme()))
	must(f.t, f.Create(f.ctx, child, client.FieldOwner(f.set.FieldOwner)))
}

// reload fills obj from the server and returns it. The test ends if the object is gone.
func (f *fixture) reload(obj client.Object) client.Object {
	f.t.Helper()
	reload(f.t, f.Client, obj)
	return obj
}

func (f *fixture) wantExists(obj client.Object) {
	f.t.Helper()
	f.reload(clone(obj))
}

func (f *fixture) wantGone(obj client.Object) {
	f.t.Helper()
	err := f.Client.Get(f.t.Context(), client.ObjectKeyFromObject(obj), obj)
	if !apierrors.IsNotFound(err) {
		f.t.Errorf("get %s: got error %v, want NotFound", f.kindAndName(obj), err)
	}
}

// wantUnchanged checks that the server still has this version of an object.
func (f *fixture) wantUnchanged(obj client.Object) {
	f.t.Helper()
	name, stored := f.kindAndName(obj), f.reload(clone(obj))
	expect.Equal(f.t, "UID of "+name, stored.GetUID(), obj.GetUID())
	expect.Equal(f.t, "version of "+name, stored.GetResourceVersion(), obj.GetResourceVersion())
}

// wantOwners checks the sorted names in the owner references of a stored object.
func (f *fixture) wantOwners(obj client.Object, want ...string) {
	f.t.Helper()
	var got []string
	for _, ref := range f.reload(obj).GetOwnerReferences() {
		got = append(got, ref.Name)
	}
	slices.Sort(got)
	expect.Equal(f.t, "owners of "+f.kindAndName(obj), got, want)
}

func (f *fixture) wantNoOwners(obj client.Object) {
	f.t.Helper()
	f.wantOwners(obj)
}

// wantConfigMaps checks the names of all ConfigMaps on the server.
func (f *fixture) wantConfigMaps(want ...string) {
	f.t.Helper()
	wantConfigMaps(f.t, f.Client, want...)
}

func (f *fixture) wantLogged(want string) {
	f.t.Helper()
	expect.Contains(f.t, "log", f.logged, want)
}
