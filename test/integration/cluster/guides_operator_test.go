// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cluster_test

// These helpers run a guide's reconciler with only the permissions that its RBAC markers ask for,
// so a missing marker fails the test. The operator's user is named after the fixture's namespace.

import (
	"context"
	"os"
	"regexp"
	"strings"
	"sync"

	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/rest"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/builder"
	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/controller/reconcile"
	"github.com/wherry-dev/wherry/examples/guides"
	"github.com/wherry-dev/wherry/examples/guides/v1alpha1"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

// rbacMarker captures the API group, the resources and the verbs of a kubebuilder RBAC marker.
var rbacMarker = regexp.MustCompile(`\+kubebuilder:rbac:groups="?([^",]*)"?,resources=([^,]+),verbs=(\S+)`)

// grantRBACOf gives the operator a Role in a namespace. The Role's rules come from the markers in
// the named files of examples/guides.
func (f *siteFixture) grantRBACOf(namespace string, files ...string) {
	role := &rbacv1.Role{ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: "operator"}}
	for _, file := range files {
		text, err := os.ReadFile("../../../examples/guides/" + file)
		harness.Must(f, err)
		for _, match := range rbacMarker.FindAllStringSubmatch(string(text), -1) {
			group, resources, verbs := match[1], match[2], match[3]
			role.Rules = append(role.Rules, rbacv1.PolicyRule{
				APIGroups: []string{group},
				Resources: strings.Split(resources, ";"),
				Verbs:     strings.Split(verbs, ";"),
			})
		}
	}

	create(f.T, role, &rbacv1.RoleBinding{
		ObjectMeta: role.ObjectMeta,
		RoleRef:    rbacv1.RoleRef{Kind: "Role", Name: role.Name},
		Subjects:   []rbacv1.Subject{{Kind: rbacv1.UserKind, Name: f.site.Namespace}},
	})
}

// restrictedOptions returns the manager options of a new project after "wherry add namespaces":
// it watches only these namespaces, and does not cache Secrets.
func (f *siteFixture) restrictedOptions(namespaces ...string) ctrl.Options {
	options := ctrl.Options{Scheme: f.live.Scheme()}
	options.Metrics.BindAddress = "0"
	options.Controller.SkipNameValidation = new(true)
	options.Controller.MaxConcurrentReconciles = 8
	options.Client.Cache = &client.CacheOptions{DisableFor: []client.Object{&corev1.Secret{}}}
	options.Cache.DefaultNamespaces = map[string]cache.Config{}
	for _, namespace := range namespaces {
		options.Cache.DefaultNamespaces[namespace] = cache.Config{}
	}
	return options
}

// syncFunc does the work of one reconcile, as (*guides.SiteReconciler).SyncServer does.
type syncFunc func(*guides.SiteReconciler, context.Context, *v1alpha1.Site) (ctrl.Result, error)

// addController adds the Site controller of docs/children.md to mgr. It reads the Site, calls work,
// and reports the result in the Site's status.
func (f *siteFixture) addController(mgr ctrl.Manager, work syncFunc) {
	r := &guides.SiteReconciler{Client: mgr.GetClient()}
	reconciler := reconcile.Func(func(ctx context.Context, req ctrl.Request) (ctrl.Result, error) {
		var site v1alpha1.Site
		if err := r.Get(ctx, req.NamespacedName, &site); err != nil {
			return ctrl.Result{}, client.IgnoreNotFound(err)
		}
		syncSite := func(ctx context.Context, site *v1alpha1.Site) (ctrl.Result, error) {
			return work(r, ctx, site)
		}
		return keep.Status(ctx, r.Client, &site, syncSite)
	})

	err := ctrl.NewControllerManagedBy(mgr).
		For(&v1alpha1.Site{}, builder.IgnoreOwnStatus).
		TrackReads().
		Complete(reconciler)
	harness.Must(f, err)
}

// startOperator runs the Site controller until stop is called or the test ends. It has only the
// permissions from grantRBACOf.
func (f *siteFixture) startOperator(options ctrl.Options, work syncFunc) (stop func()) {
	config := rest.CopyConfig(env.Config)
	config.Impersonate.UserName = f.site.Namespace
	mgr, err := ctrl.NewManager(config, options)
	harness.Must(f, err)
	f.addController(mgr, work)

	ctx, cancel := context.WithCancel(f.Context())
	stopped := make(chan error, 1)
	go func() { stopped <- mgr.Start(ctx) }()
	stop = sync.OnceFunc(func() {
		cancel()
		harness.Must(f, <-stopped)
	})
	f.Cleanup(stop)
	return stop
}
