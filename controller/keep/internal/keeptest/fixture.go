// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keeptest

import (
	"context"
	"slices"
	"strings"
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

// Fixture holds a fake API server with the Site "blog", and is the client that the code under test
// uses to reach it. A test can make a request fail, or act just before it is served. Requests are
// named by verb, kind and name: "apply ConfigMap home", "dry-run create Job run", "list Secret".
// A "live get" or "live list" bypasses the cache.
type Fixture struct {
	client.Client // direct access to the server, which is neither recorded nor intercepted

	T       *testing.T
	Context context.Context // its logger writes to Logged
	Site    *Site           // the owner of the children
	Set     keep.Children

	// Settings that a test may change.
	Hooks          map[string]func() error // run before the named request; an error fails it
	FailAt         int                     // this request gets ErrUnavailable, counting from 1
	Cache          client.Reader           // serves the reads that are not live
	MutateResponse func(client.Object)     // runs after each apply and each status write
	KnowsScopes    bool                    // IsObjectNamespaced works, unlike in the fake client
	HasNoTransform bool                    // the cache confirms that it strips no fields

	// What the code under test has done.
	Logged           string
	SentVerbs        []string
	LastBody         map[string]string            // by verb: "apply" or "patch"
	DeletionPolicies []metav1.DeletionPropagation // one for each deletion
}

// SiteFinalizer is the finalizer that the Site of a fixture starts with.
const SiteFinalizer = "example.com/children"

// NewFixture returns a Fixture whose server has only the Site.
func NewFixture(t *testing.T) *Fixture {
	scheme := NewScheme()
	Must(t, batchv1.AddToScheme(scheme))
	server := fake.NewClientBuilder().WithScheme(scheme).WithServerBehaviour(fake.Identity).
		WithReturnManagedFields().WithStatusSubresource(&Site{}).Build()
	kinds := []client.ObjectList{
		&corev1.ConfigMapList{}, &corev1.NamespaceList{}, &corev1.PersistentVolumeClaimList{},
		&corev1.ServiceList{}, &batchv1.JobList{}, &appsv1.StatefulSetList{},
	}
	f := &Fixture{
		Client:         server,
		T:              t,
		Site:           SiteNamed("blog"),
		Set:            keep.Children{FieldOwner: "site", Anywhere: true, Kinds: kinds},
		Hooks:          map[string]func() error{},
		Cache:          server,
		MutateResponse: func(client.Object) {},
		LastBody:       map[string]string{},
	}
	f.Context = ContextLoggingTo(t, &f.Logged)
	f.Site.Finalizers = []string{SiteFinalizer}
	f.CreateAsUser(f.Site)
	return f
}

// ApplyChildren calls Children.Apply for the Site.
func (f *Fixture) ApplyChildren(children ...client.Object) error {
	return f.Set.Apply(f.Context, f, f.Site, AllDisposable(children)...)
}

func (f *Fixture) MustApply(children ...client.Object) {
	f.T.Helper()
	Must(f.T, f.ApplyChildren(children...))
}

// DeleteChildren calls Children.Delete for the Site.
func (f *Fixture) DeleteChildren(children ...client.Object) error {
	return f.Set.Delete(f.Context, f, f.Site, children...)
}

// RunInStatus calls keep.Status for the Site.
func (f *Fixture) RunInStatus(work func(context.Context) error) error {
	return RunInStatus(f.Context, f, f.Site, work)
}

// OnRequest runs hook before each such request. The test fails if the request is never sent.
func (f *Fixture) OnRequest(request string, hook func() error) {
	sent := false
	f.Hooks[request] = func() error {
		sent = true
		return hook()
	}
	f.T.Cleanup(func() {
		if !sent {
			f.T.Errorf("the request %q was not sent", request)
		}
	})
}

// FailRequest answers each such request with err. The test fails if the request is never sent.
func (f *Fixture) FailRequest(request string, err error) {
	f.OnRequest(request, func() error { return err })
}

// BeforeNext runs action before the next such request. The test fails if it is never sent.
func (f *Fixture) BeforeNext(request string, action func()) {
	f.OnRequest(request, sync.OnceValue(func() error {
		action()
		return nil
	}))
}

// StopFailing removes all hooks, so that requests are served normally again.
func (f *Fixture) StopFailing() { clear(f.Hooks) }

// FreezeCacheWith makes the cache show only these objects, as they are stored now.
func (f *Fixture) FreezeCacheWith(objects ...client.Object) {
	frozen := fake.NewClientBuilder().WithScheme(f.Scheme())
	for _, obj := range objects {
		frozen.WithObjects(f.Reload(obj))
	}
	f.Cache = frozen.Build()
}

// FreezeEmptyCache makes the cache show no objects from now on.
func (f *Fixture) FreezeEmptyCache() { f.FreezeCacheWith() }

// CreateAsUser creates an object as somebody other than the operator.
func (f *Fixture) CreateAsUser(obj client.Object) {
	f.T.Helper()
	Must(f.T, f.Client.Create(f.T.Context(), obj, client.FieldOwner("kubectl")))
}

// Merge patches for PatchAsUser.
const (
	RemoveOwners       = `{"metadata":{"ownerReferences":null}}`
	RemoveAnnotations  = `{"metadata":{"annotations":null}}`
	RemoveFinalizers   = `{"metadata":{"finalizers":null}}`
	SetOtherFinalizer  = `{"metadata":{"finalizers":["example.com/other"]}}`
	SetOtherOwnerLabel = `{"metadata":{"labels":{"wherry.dev/owner":"other"}}}`
	SetOtherController = `{"metadata":{"ownerReferences":[
		{"apiVersion":"v1","kind":"Pod","name":"other","uid":"other","controller":true}]}}`
)

// PatchAsUser sends a merge patch as somebody other than the operator, and updates obj.
func (f *Fixture) PatchAsUser(obj client.Object, body string) {
	f.T.Helper()
	patch := client.RawPatch(types.MergePatchType, []byte(body))
	Must(f.T, f.Client.Patch(f.T.Context(), obj, patch, client.FieldOwner("kubectl")))
}

func (f *Fixture) DeleteAsUser(obj client.Object) {
	f.T.Helper()
	Must(f.T, f.Client.Delete(f.T.Context(), obj))
}

// MakeTerminating deletes an object, but keeps it from disappearing with a finalizer.
func (f *Fixture) MakeTerminating(obj client.Object) {
	f.T.Helper()
	f.PatchAsUser(obj, SetOtherFinalizer)
	f.DeleteAsUser(obj)
}

// StartDeletingSite gives f.Site a deletionTimestamp. Its finalizer keeps it on the server.
func (f *Fixture) StartDeletingSite() {
	f.T.Helper()
	f.DeleteAsUser(f.Site)
	f.Reload(f.Site)
}

// UseClusterScopedSite makes a new Site without a namespace the owner.
func (f *Fixture) UseClusterScopedSite() {
	f.Site = &Site{ObjectMeta: metav1.ObjectMeta{Name: "global"}}
	f.CreateAsUser(f.Site)
}

// CreateLegacyChild stores a child as the operator would have before it used package keep: with
// Create and a controller reference, but without keep's labels.
func (f *Fixture) CreateLegacyChild(child client.Object) {
	Must(f.T, controllerutil.SetControllerReference(f.Site, child, f.Scheme()))
	Must(f.T, f.Create(f.Context, child, client.FieldOwner(f.Set.FieldOwner)))
}

// Reload fills obj from the server and returns it. The test ends if the object is gone.
func (f *Fixture) Reload(obj client.Object) client.Object {
	f.T.Helper()
	Reload(f.T, f.Client, obj)
	return obj
}

func (f *Fixture) WantExists(obj client.Object) {
	f.T.Helper()
	f.Reload(Clone(obj))
}

func (f *Fixture) WantGone(obj client.Object) {
	f.T.Helper()
	err := f.Client.Get(f.T.Context(), client.ObjectKeyFromObject(obj), obj)
	if !apierrors.IsNotFound(err) {
		f.T.Errorf("get %s: got error %v, want NotFound", f.KindAndName(obj), err)
	}
}

// WantUnchanged checks that the server still has this version of an object.
func (f *Fixture) WantUnchanged(obj client.Object) {
	f.T.Helper()
	name, stored := f.KindAndName(obj), f.Reload(Clone(obj))
	expect.Equal(f.T, "UID of "+name, stored.GetUID(), obj.GetUID())
	expect.Equal(f.T, "version of "+name, stored.GetResourceVersion(), obj.GetResourceVersion())
}

// WantOwners checks the sorted names in the owner references of a stored object.
func (f *Fixture) WantOwners(obj client.Object, want ...string) {
	f.T.Helper()
	var got []string
	for _, ref := range f.Reload(obj).GetOwnerReferences() {
		got = append(got, ref.Name)
	}
	slices.Sort(got)
	expect.Equal(f.T, "owners of "+f.KindAndName(obj), got, want)
}

func (f *Fixture) WantNoOwners(obj client.Object) {
	f.T.Helper()
	f.WantOwners(obj)
}

// WantConfigMaps checks the names of all ConfigMaps on the server.
func (f *Fixture) WantConfigMaps(want ...string) {
	f.T.Helper()
	WantConfigMaps(f.T, f.Client, want...)
}

func (f *Fixture) WantLogged(want string) {
	f.T.Helper()
	expect.Contains(f.T, "log", f.Logged, want)
}

// DenyAnnotations makes the operator's patches of the Site's annotations fail, as a policy would.
func (f *Fixture) DenyAnnotations() {
	f.Hooks["patch Site "+f.Site.Name] = func() error {
		if strings.Contains(f.LastBody["patch"], `"annotations"`) {
			return ErrDenied
		}
		return nil
	}
}
