// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cluster_test

import (
	"context"
	"os"
	"regexp"
	"strings"
	"sync"

	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/rest"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/builder"
	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/controller/reconcile"
	"github.com/wherry-dev/wherry/test/internal/guides"
	"github.com/wherry-dev/wherry/test/internal/guides/v1alpha1"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

var rbacMarker = regexp.MustCompile(`\+kubebuilder:rbac:groups="?([^",]*)"?,resources=([^,]+),verbs=(\S+)`)

// grant gives the fixture's operator a Role with the markers of some files of the guides.
func (f *siteFixture) grant(namespace string, files ...string) {
	role := &rbacv1.Role{ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: "operator"}}
	for _, file := range files {
		text, err := os.ReadFile("../../internal/guides/" + file)
		harness.Must(f, err)
		for _, m := range rbacMarker.FindAllStringSubmatch(string(text), -1) {
			rule := rbacv1.PolicyRule{APIGroups: m[1:2], Resources: strings.Split(m[2], ";"), Verbs: strings.Split(m[3], ";")}
			role.Rules = append(role.Rules, rule)
		}
	}
	create(f.T, role, &rbacv1.RoleBinding{
		ObjectMeta: role.ObjectMeta,
		RoleRef:    rbacv1.RoleRef{Kind: "Role", Name: role.Name},
		Subjects:   []rbacv1.Subject{{Kind: rbacv1.UserKind, Name: f.site.Namespace}},
	})
}

// restrictedOptions are those of a new project after wherry add namespaces.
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

type syncFunc func(*guides.SiteReconciler, context.Context, *v1alpha1.Site) (ctrl.Result, error)

// operate runs the reconciler of docs/children.md with another function in the place of sync. It
// has only the permissions that grant has given.
func (f *siteFixture) operate(options ctrl.Options, work syncFunc) (stop func()) {
	config := rest.CopyConfig(env.Config)
	config.Impersonate.UserName = f.site.Namespace
	mgr, err := ctrl.NewManager(config, options)
	harness.Must(f, err)

	r := &guides.SiteReconciler{Client: mgr.GetClient()}
	reconciler := reconcile.Func(func(ctx context.Context, req ctrl.Request) (ctrl.Result, error) {
		var site v1alpha1.Site
		if err := r.Get(ctx, req.NamespacedName, &site); err != nil {
			return ctrl.Result{}, client.IgnoreNotFound(err)
		}
		return keep.Status(ctx, r.Client, &site, func(ctx context.Context, site *v1alpha1.Site) (ctrl.Result, error) {
			return work(r, ctx, site)
		})
	})
	harness.Must(f, ctrl.NewControllerManagedBy(mgr).For(&v1alpha1.Site{}, builder.IgnoreOwnStatus).TrackReads().Complete(reconciler))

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

func (f *siteFixture) merge(obj client.Object, body string) {
	f.Helper()
	harness.Must(f, f.live.Patch(f.Context(), obj, client.RawPatch(types.MergePatchType, []byte(body))))
}

// expectUnchanged fails if somebody has written or deleted obj since it was read.
func (f *siteFixture) expectUnchanged(obj client.Object) {
	f.Helper()
	version := obj.GetResourceVersion()
	f.expect(f.exists(obj) && obj.GetResourceVersion() == version, obj.GetName()+" is unchanged")
}
