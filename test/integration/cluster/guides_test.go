// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cluster_test

// These tests run the examples of the guides, through the steps whose output the pages show.
// The examples are in examples/guides. Each test starts with a custom resource, the Site
// "blog", which has the image example.com/blog:1 and refers to a Secret "login".

import (
	"context"
	"errors"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/examples/guides"
	"github.com/wherry-dev/wherry/examples/guides/finalizers"
	"github.com/wherry-dev/wherry/examples/guides/references"
	"github.com/wherry-dev/wherry/examples/guides/status"
	"github.com/wherry-dev/wherry/examples/guides/v1alpha1"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

// The Site's conditions follow its Secret, which is first missing, then invalid, and then valid.
func TestGuideStatus(t *testing.T) {
	f := newSiteFixture(t)
	mgr := f.startManager()
	harness.Must(t, (&status.SiteReconciler{Client: mgr.GetClient()}).SetupWithManager(mgr))
	f.awaitCondition("Reconciling", "SecretMissing: Secret login does not exist")

	login := &corev1.Secret{ObjectMeta: f.objectMeta("login")}
	create(t, login)
	f.awaitCondition("Stalled", "SecretInvalid: Secret login needs the key user")

	patch(t, login, func() { login.StringData = map[string]string{"user": "editor"} })
	f.awaitCondition("Ready", "Reconciled")
	expect.Equal(t, "status.user", f.site.Status.User, "editor")
	expect.Equal(t, "number of conditions", len(f.site.Status.Conditions), 1)
}

// Each Site has an entry in a shared ConfigMap, and a finalizer that removes this entry.
func TestGuideFinalizers(t *testing.T) {
	f := newSiteFixture(t)
	mgr := f.startManager()
	harness.Must(t, (&finalizers.SiteReconciler{Client: mgr.GetClient()}).SetupWithManager(mgr))

	shop := &v1alpha1.Site{ObjectMeta: f.objectMeta("shop")}
	harness.Must(t, f.live.Create(t.Context(), shop))
	routes := &corev1.ConfigMap{ObjectMeta: f.objectMeta("routes")}
	f.awaitObject(routes, "has both Sites", func() bool { return len(routes.Data) == 2 })
	f.reload(shop)
	expect.Equal(t, "finalizers", shop.Finalizers, []string{"web.example.com/route"})

	f.delete(shop)
	f.awaitGone(shop)
	f.reload(routes)
	expect.Equal(t, "remaining routes", routes.Data, map[string]string{"blog": "/blog"})

	// While the clean-up fails, the Site stays and reports the error.
	patch(t, routes, func() { routes.Immutable = new(true) })
	f.delete(f.site)
	f.awaitCondition("Reconciling", "field is immutable")
	f.delete(routes)
	f.awaitGone(f.site)
}

// The Site controls its Service, and gets a new one if that is deleted.
func TestGuideChildren(t *testing.T) {
	f := newSiteFixture(t)
	mgr := f.startManager()
	harness.Must(t, (&guides.SiteReconciler{Client: mgr.GetClient()}).SetupWithManager(mgr))
	f.awaitCondition("Ready", "Reconciled")

	service := &corev1.Service{ObjectMeta: f.objectMeta("blog")}
	f.reload(service)
	f.require(metav1.IsControlledBy(service, f.site), "the Service is a child")

	oldUID := service.UID
	f.delete(service)
	f.awaitObject(service, "is recreated", func() bool { return service.UID != oldUID })

}

// The Deployment gets an image only after that image's migration Job has completed. The test calls
// the reconciler itself, because a simulated Job completes too fast to see a controller wait for
// it.
func TestGuideStages(t *testing.T) {
	f := newSiteFixture(t)
	r := &guides.SiteReconciler{Client: f.live}
	// reconcileOnce returns an error as long as a stage is not ready. keep.Status would only
	// record that error in the status.
	reconcileOnce := func() error {
		var syncErr error
		syncSite := func(ctx context.Context, site *v1alpha1.Site) (ctrl.Result, error) {
			result, err := r.SyncInStages(ctx, site)
			syncErr = err
			return result, err
		}
		_, err := keep.Status(t.Context(), f.live, f.site, syncSite)
		return errors.Join(err, syncErr)
	}
	server := &appsv1.Deployment{ObjectMeta: f.objectMeta("blog")}
	deployedImage := func() string {
		f.reload(server)
		return server.Spec.Template.Spec.Containers[0].Image
	}

	f.require(reconcileOnce() != nil, "the reconcile waits for the first Job")
	f.requireAbsent(server)
	eventually(t, "the first image is rolled out", reconcileOnce)

	f.mergePatch(f.site, `{"spec":{"image":"example.com/blog:2"}}`)
	f.require(reconcileOnce() != nil, "the reconcile waits for the second Job")
	expect.Equal(t, "image during the migration", deployedImage(), "example.com/blog:1")
	f.awaitCondition("Reconciling", "ChildNotReady: Job ")

	eventually(t, "the second image is rolled out", reconcileOnce)
	var jobs batchv1.JobList
	harness.Must(t, f.live.List(t.Context(), &jobs, client.InNamespace(f.site.Namespace)))
	expect.Equal(t, "image after the migration", deployedImage(), "example.com/blog:2")
	expect.Equal(t, "Jobs after the old one is pruned", len(jobs.Items), 1)
}

// The PVC and the generated password outlive their Site, and the next Site of that name reuses
// them.
func TestGuideData(t *testing.T) {
	f := newSiteFixture(t)
	harness.Must(t, guides.ApplyStorage(t.Context(), f.live, f.site))

	// Without owner references, both are safe from the garbage collector.
	f.delete(f.site)
	password := &corev1.Secret{ObjectMeta: f.objectMeta("blog-password")}
	pvc := &corev1.PersistentVolumeClaim{ObjectMeta: f.objectMeta("blog-data")}
	f.awaitObject(pvc, "is bound", func() bool { return pvc.Status.Phase == corev1.ClaimBound })
	for _, child := range []client.Object{password, pvc} {
		f.reload(child)
		expect.Equal(t, "owners of "+child.GetName(), len(child.GetOwnerReferences()), 0)
	}
	firstPassword := string(password.Data["password"])

	next := &v1alpha1.Site{ObjectMeta: f.objectMeta("blog")}
	harness.Must(t, f.live.Create(t.Context(), next))
	harness.Must(t, guides.ApplyStorage(t.Context(), f.live, next))
	f.reload(password)
	expect.Equal(t, "password of the next Site", string(password.Data["password"]), firstPassword)
}

// After an adoption, Helm still owns the fields that the operator has not changed. They stay even
// if the operator stops setting them.
func TestGuideAdoptLeavesHelmsFields(t *testing.T) {
	f := newSiteFixture(t)
	settings := func(data map[string]string) *corev1.ConfigMap {
		return &corev1.ConfigMap{ObjectMeta: f.objectMeta("settings"), Data: data}
	}
	installed := settings(map[string]string{"same": "1", "changed": "1", "never-set": "1"})
	harness.Must(t, f.live.Create(t.Context(), installed, client.FieldOwner("helm")))

	children := childrenOfKinds("site-operator", &corev1.ConfigMapList{})
	withData := settings(map[string]string{"same": "1", "changed": "2", "added": "2"})
	harness.Must(t, children.Apply(t.Context(), f.live, f.site, keep.With(withData, keep.Adopt)))
	withoutData := settings(nil)
	harness.Must(t, children.Apply(t.Context(), f.live, f.site, keep.With(withoutData, keep.Adopt)))

	f.reload(installed)
	f.require(metav1.IsControlledBy(installed, f.site), "the ConfigMap is adopted")
	expect.Equal(t, "remaining data", installed.Data, map[string]string{"same": "1", "never-set": "1"})
}

// guides.RestrictCache caches only the ConfigMaps with the label app=web in the namespace "shop".
// It reads Secrets from the server.
func TestGuideRestrictedCache(t *testing.T) {
	f := newSiteFixture(t)
	shop := &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: "shop"}}
	web := &corev1.ConfigMap{ObjectMeta: objectMeta("shop", "web")}
	web.Labels = map[string]string{"app": "web"}
	other := &corev1.ConfigMap{ObjectMeta: objectMeta("shop", "other")}
	login := &corev1.Secret{ObjectMeta: f.objectMeta("login")}
	for _, obj := range []client.Object{shop, web, other, login} {
		// The namespace has a fixed name, so with -count the objects can exist already.
		harness.Must(t, client.IgnoreAlreadyExists(f.live.Create(t.Context(), obj)))
	}

	mgr := f.startManager(guides.RestrictCache)
	get := func(obj client.Object) error {
		return mgr.GetClient().Get(t.Context(), client.ObjectKeyFromObject(obj), obj)
	}

	harness.Must(t, get(web), get(login))
	f.require(apierrors.IsNotFound(get(other)), "a ConfigMap without the label is not found")
	harness.Must(t, mgr.GetAPIReader().Get(t.Context(), client.ObjectKeyFromObject(other), other))

	err := get(&corev1.ConfigMap{ObjectMeta: objectMeta("default", "web")})
	harness.Must(t, checkErrorContains(err, "unknown namespace for the cache"))
	expect.Equal(t, "a read in another namespace is NotFound", apierrors.IsNotFound(err), false)
}

// The Labeller copies the label "team" from a namespace to its ConfigMaps whenever it changes, but
// only to those that opt in.
func TestGuideLabeller(t *testing.T) {
	f := newSiteFixture(t)
	mgr := f.startManager()
	harness.Must(t, (&guides.Labeller{Client: mgr.GetClient()}).SetupWithManager(mgr))

	bystander := &corev1.ConfigMap{ObjectMeta: f.objectMeta("bystander")}
	bystander.Labels = map[string]string{"team": "green"}
	create(t, bystander)
	settings := &corev1.ConfigMap{ObjectMeta: f.objectMeta("settings")}
	settings.Annotations = map[string]string{"example.com/copy-team": "true"}
	create(t, settings)
	ns := &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: f.site.Namespace}}
	for _, team := range []string{"red", "blue"} {
		patch(t, ns, func() { metav1.SetMetaDataLabel(&ns.ObjectMeta, "team", team) })
		f.awaitObject(settings, "has the team "+team, func() bool { return settings.Labels["team"] == team })
	}

	harness.Must(t, mgr.GetAPIReader().Get(t.Context(), client.ObjectKeyFromObject(bystander), bystander))
	expect.Equal(t, "the team of a ConfigMap that has not opted in", bystander.Labels["team"], "green")
}

// A Site is reconciled when something that it has read changes: a list of ConfigMaps, or its
// Secret.
func TestGuideReferences(t *testing.T) {
	f := newSiteFixture(t)
	mgr := f.startManager()
	harness.Must(t, (&references.SiteReconciler{Client: mgr.GetClient()}).SetupWithManager(mgr))
	config := &corev1.ConfigMap{ObjectMeta: f.objectMeta("blog-config")}
	waitForKey := func(key, value string) {
		f.awaitObject(config, "has "+key+"="+value, func() bool { return config.Data[key] == value })
	}
	waitForKey("pages", "0")

	page := &corev1.ConfigMap{ObjectMeta: f.objectMeta("home")}
	page.Labels = map[string]string{"site": "blog"}
	create(t, page)
	waitForKey("pages", "1")

	login := &corev1.Secret{ObjectMeta: f.objectMeta("login"), StringData: map[string]string{"user": "editor"}}
	create(t, login)
	waitForKey("user", "editor")
	patch(t, login, func() { login.StringData = map[string]string{"user": "admin"} })
	waitForKey("user", "admin")
}
