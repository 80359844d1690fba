// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep_test

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/go-logr/logr"
	"github.com/go-logr/logr/funcr"
	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/fake"
	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/controller/reconcile"
	"github.com/wherry-dev/wherry/internal/reads"
)

var errUnavailable = apierrors.NewServiceUnavailable("the server is restarting")

// rig is the client of an operator with one Site. A test can make its requests fail, or act just before them. A request has a name
// such as "apply ConfigMap home", "dry-run create Job run", "live get Site blog" or "list Secret".
type rig struct {
	client.Client // the server, as others use it
	t             *testing.T
	site          *Site
	set           keep.Children

	before   map[string]func() error      // by the name of the request; an error is its answer
	cache    client.Reader                // answers the reads that are not live
	policies []metav1.DeletionPropagation // of the deletions that were sent

	ctx            context.Context // of apply and cleanUp; its logger writes to logged
	logged         string
	sent           []string            // the verb of each request
	failAt         int                 // the number of the request in sent that gets errUnavailable, from 1
	patches        map[string]string   // the last body for each verb
	admit          func(client.Object) // may change the answer to an apply or to a write of the status
	knowsScopes    bool                // unlike the fake client
	hasNoTransform bool                // the cache confirms that its objects are whole
}

func withRig(t *testing.T, name string, test func(r *rig)) {
	t.Run(name, func(t *testing.T) {
		scheme := newScheme()
		must(t, batchv1.AddToScheme(scheme))
		server := fake.NewClientBuilder().WithScheme(scheme).WithServerBehaviour(fake.Identity).WithReturnManagedFields().
			WithStatusSubresource(&Site{}).Build()
		r := &rig{Client: server, t: t, site: &Site{ObjectMeta: named("blog")}, before: map[string]func() error{}, cache: server}
		r.set = keep.Children{FieldOwner: "site", Anywhere: true, Kinds: []client.ObjectList{
			&corev1.ConfigMapList{}, &corev1.NamespaceList{}, &corev1.PersistentVolumeClaimList{}, &corev1.ServiceList{},
			&batchv1.JobList{}, &appsv1.StatefulSetList{},
		}}
		r.site.Finalizers = []string{"example.com/children"}
		r.ctx = logr.NewContext(t.Context(), funcr.New(func(_, line string) { r.logged += line }, funcr.Options{}))
		r.patches, r.admit = map[string]string{}, func(client.Object) {}
		r.put(r.site)
		test(r)
	})
}

func (r *rig) nameOf(obj runtime.Object) string {
	kind, err := r.GroupVersionKindFor(obj)
	r.must(err)
	if single, ok := obj.(client.Object); ok {
		return kind.Kind + " " + single.GetName()
	}
	return strings.TrimSuffix(kind.Kind, "List")
}

func (r *rig) send(verb string, dryRun []string, obj runtime.Object, serve func() error) error {
	if len(dryRun) > 0 {
		verb = "dry-run " + verb
	}
	r.sent = append(r.sent, verb)
	if len(r.sent) == r.failAt {
		return errUnavailable
	}
	if do := r.before[verb+" "+r.nameOf(obj)]; do != nil {
		err := do()
		if err != nil {
			return err
		}
	}
	return serve()
}

func (r *rig) Get(ctx context.Context, key client.ObjectKey, obj client.Object, opts ...client.GetOption) error {
	if reads.GrantLive(ctx) {
		return r.send("live get", nil, obj, func() error { return r.Client.Get(ctx, key, obj, opts...) })
	}
	if whole := reads.WholeOf(ctx); whole != nil && r.hasNoTransform {
		whole.Confirm()
	}
	return r.send("get", nil, obj, func() error { return r.cache.Get(ctx, key, obj, opts...) })
}

func (r *rig) List(ctx context.Context, list client.ObjectList, opts ...client.ListOption) error {
	if reads.GrantLive(ctx) {
		return r.send("live list", nil, list, func() error { return r.Client.List(ctx, list, opts...) })
	}
	return r.send("list", nil, list, func() error { return r.cache.List(ctx, list, opts...) })
}

func (r *rig) Create(ctx context.Context, obj client.Object, opts ...client.CreateOption) error {
	options := new(client.CreateOptions).ApplyOptions(opts)
	return r.send("create", options.DryRun, obj, func() error { return r.Client.Create(ctx, obj, opts...) })
}

func (r *rig) Patch(ctx context.Context, obj client.Object, patch client.Patch, opts ...client.PatchOption) error {
	verb, options := "patch", new(client.PatchOptions).ApplyOptions(opts)
	if patch.Type() == types.ApplyPatchType {
		verb = "apply"
	}
	body, err := patch.Data(obj)
	r.must(err)
	r.patches[verb] = string(body)
	err = r.send(verb, options.DryRun, obj, func() error { return r.Client.Patch(ctx, obj, patch, opts...) })
	if verb == "apply" && (options.SkipUnchanged == nil || *options.SkipUnchanged) {
		r.sent[len(r.sent)-1] = "skippable apply"
	}
	if verb == "apply" && err == nil {
		r.admit(obj)
	}
	return err
}

func (r *rig) Status() client.SubResourceWriter { return rigStatus{r.Client.Status(), r} }

type rigStatus struct {
	client.SubResourceWriter
	r *rig
}

func (s rigStatus) Patch(ctx context.Context, obj client.Object, patch client.Patch, opts ...client.SubResourcePatchOption) error {
	options := new(client.SubResourcePatchOptions).ApplyOptions(opts)
	err := s.r.send("status", options.DryRun, obj, func() error { return s.SubResourceWriter.Patch(ctx, obj, patch, opts...) })
	if err == nil {
		s.r.admit(obj)
	}
	return err
}

func (r *rig) IsObjectNamespaced(obj runtime.Object) (bool, error) {
	if !r.knowsScopes {
		return r.Client.IsObjectNamespaced(obj)
	}
	_, isNamespace := obj.(*corev1.Namespace)
	return !isNamespace, nil
}

func (r *rig) Delete(ctx context.Context, obj client.Object, opts ...client.DeleteOption) error {
	options := new(client.DeleteOptions).ApplyOptions(opts)
	if options.PropagationPolicy != nil {
		r.policies = append(r.policies, *options.PropagationPolicy)
	}
	return r.send("delete", options.DryRun, obj, func() error { return r.Client.Delete(ctx, obj, opts...) })
}

// fail answers a request with err. The test fails if the request never comes.
func (r *rig) fail(request string, err error) { r.expect(request, func() error { return err }) }

// once calls do before a request is first served. The test fails if the request never comes.
func (r *rig) once(request string, do func()) {
	r.expect(request, sync.OnceValue(func() error {
		do()
		return nil
	}))
}

func (r *rig) expect(request string, do func() error) {
	sent := false
	r.before[request] = func() error {
		sent = true
		return do()
	}
	r.t.Cleanup(func() {
		if !sent {
			r.t.Errorf("the request %q was not sent", request)
		}
	})
}

// freezeCache makes the cache show only these objects, as they are now.
func (r *rig) freezeCache(objects ...client.Object) {
	frozen := fake.NewClientBuilder().WithScheme(r.Scheme())
	for _, obj := range objects {
		frozen.WithObjects(r.load(obj))
	}
	r.cache = frozen.Build()
}

func (r *rig) apply(children ...client.Object) error {
	return r.set.Apply(r.ctx, r, r.site, children...)
}

func (r *rig) cleanUp(children ...client.Object) error {
	return r.set.Delete(r.ctx, r, r.site, children...)
}

func (r *rig) must(err error) {
	r.t.Helper()
	if err != nil {
		r.t.Fatal(err)
	}
}

// put creates an object for somebody else.
func (r *rig) put(obj client.Object) {
	r.t.Helper()
	r.must(r.Client.Create(r.t.Context(), obj, client.FieldOwner("kubectl")))
}

// edit sends a merge patch for somebody else.
func (r *rig) edit(obj client.Object, patch string) {
	r.t.Helper()
	r.must(r.Client.Patch(r.t.Context(), obj, client.RawPatch(types.MergePatchType, []byte(patch)), client.FieldOwner("kubectl")))
}

// Patches for edit.
const (
	dropOwners     = `{"metadata":{"ownerReferences":null}}`
	otherOwner     = `{"metadata":{"ownerReferences":[{"apiVersion":"v1","kind":"Pod","name":"other","uid":"other","controller":true}]}}`
	otherFinalizer = `{"metadata":{"finalizers":["example.com/other"]}}`
	dropFinalizers = `{"metadata":{"finalizers":null}}`
)

// remove deletes an object for somebody else.
func (r *rig) remove(obj client.Object) {
	r.t.Helper()
	r.must(r.Client.Delete(r.t.Context(), obj))
}

// load fills obj from the server. The test ends if the object is gone.
func (r *rig) load(obj client.Object) client.Object {
	r.t.Helper()
	r.must(r.Client.Get(r.t.Context(), client.ObjectKeyFromObject(obj), obj))
	return obj
}

func (r *rig) wantGone(obj client.Object) {
	r.t.Helper()
	err := r.Client.Get(r.t.Context(), client.ObjectKeyFromObject(obj), obj)
	if !apierrors.IsNotFound(err) {
		r.t.Errorf("%s is not gone: %v", r.nameOf(obj), err)
	}
}

// wantUnchanged checks that the server still has this version of an object.
func (r *rig) wantUnchanged(obj client.Object) {
	r.t.Helper()
	now := r.load(obj.DeepCopyObject().(client.Object))
	if now.GetUID() != obj.GetUID() || now.GetResourceVersion() != obj.GetResourceVersion() {
		r.t.Errorf("%s was written or replaced: %v", r.nameOf(obj), now)
	}
}

// wantOwners checks the names of an object's owners.
func (r *rig) wantOwners(obj client.Object, want ...string) {
	r.t.Helper()
	var got []string
	for _, ref := range r.load(obj).GetOwnerReferences() {
		got = append(got, ref.Name)
	}
	slices.Sort(got)
	if !slices.Equal(got, want) {
		r.t.Errorf("the owners of %s are %q, want %q", r.nameOf(obj), got, want)
	}
}

func (r *rig) wantReason(err error, want string) {
	r.t.Helper()
	if _, got, _ := keep.StateOf(err); got != want {
		r.t.Errorf("got the reason %s, want %s; the error is %v", got, want, err)
	}
}

// wantUnavailable checks that errUnavailable is reported as a failure that a retry can cure.
func (r *rig) wantUnavailable(err error) {
	r.t.Helper()
	if condition, _, _ := keep.StateOf(err); !errors.Is(err, errUnavailable) || condition == "Stalled" {
		r.t.Errorf("got %s with the error %v, want a retry for %v", condition, err, errUnavailable)
	}
}

func (r *rig) wantLogged(want string) {
	r.t.Helper()
	if !strings.Contains(r.logged, want) {
		r.t.Errorf("the log has %q, want %q in it", r.logged, want)
	}
}

// deleteSite begins the deletion of the owner.
func (r *rig) deleteSite() {
	r.t.Helper()
	r.remove(r.site)
	r.load(r.site)
}

// status calls keep.Status for the Site.
func (r *rig) status(work func(context.Context) error) error {
	return onlyError(keep.Status(r.ctx, r, r.site, func(ctx context.Context, _ *Site) (reconcile.Result, error) {
		return reconcile.Result{}, work(ctx)
	}))
}

func pageWith(name, text string) *corev1.ConfigMap {
	return &corev1.ConfigMap{ObjectMeta: named(name), Data: map[string]string{"text": text}}
}

func pvcOf(namespace, name, size string) *corev1.PersistentVolumeClaim {
	pvc := &corev1.PersistentVolumeClaim{ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: name}}
	pvc.Spec.AccessModes = []corev1.PersistentVolumeAccessMode{corev1.ReadWriteOnce}
	pvc.Spec.Resources.Requests = corev1.ResourceList{corev1.ResourceStorage: resource.MustParse(size)}
	return pvc
}
