// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package situations_test

import (
	"context"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/builder"
	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/controller/reconcile"
	"github.com/wherry-dev/wherry/test/internal/guides"
	"github.com/wherry-dev/wherry/test/internal/guides/finalizers"
	"github.com/wherry-dev/wherry/test/internal/guides/references"
	"github.com/wherry-dev/wherry/test/internal/guides/status"
	"github.com/wherry-dev/wherry/test/internal/guides/v1alpha1"
)

const (
	site             = `{kind: Site, spec: {image: example.com/blog, secretName: login}}`
	siteWithoutImage = `{kind: Site, metadata: {name: bad-image}, spec: {}}`
	// Its name is valid, but too long for a suffix.
	siteWithLongName = `{kind: Site,
		metadata: {name: bad-$long$long$long-has-a-name-of-253-characters-the-most-that-a-name-allows},
		spec: {image: example.com/blog}}`
)

var (
	onceKeepsEdits = coveredIn("docs/data.md",
		"`Once` does not repair a Secret that somebody has edited or emptied")

	// siteStorage are the children that hold the data of a Site.
	siteStorage = []child{
		{kind: "Secret", prefix: "$name-password", isRetained: true, keepsEdits: true},
		{kind: "PersistentVolumeClaim", prefix: "$name-data", isRetained: true, keepsEdits: true},
	}
)

// guideRows describes the reconcilers of the guides for TestSituations. Each row says how to run a
// reconciler, which object it gets, and what it must make of it. In manifests, $name is the
// object's name, $marker a secret value that must not leak, and $long 64 characters. The usual test
// of each situation creates the object under the name "one". A malformed object whose name begins
// with "bad" must get Ready=False.
var guideRows = []row{{
	name:    "children",
	sources: []string{"test/internal/guides/children.go"},
	setUp: func(_ *fixture, mgr ctrl.Manager) error {
		return (&guides.SiteReconciler{Client: mgr.GetClient()}).SetupWithManager(mgr)
	},
	object:    site,
	children:  []child{{kind: "Deployment", prefix: "$name"}, {kind: "Service", prefix: "$name"}},
	malformed: []string{siteWithoutImage, siteWithLongName},
}, {
	name:    "stages",
	sources: []string{"test/internal/guides/stages.go"},
	setUp:   withSync((*guides.SiteReconciler).SyncInStages),
	object:  site,
	children: []child{
		{kind: "Job", prefix: "$name-migrate", keepsEdits: true},
		{kind: "Deployment", prefix: "$name"},
		{kind: "Service", prefix: "$name"},
	},
	malformed: []string{siteWithoutImage, siteWithLongName},
}, {
	name:    "server",
	sources: []string{"test/internal/guides/server.go"},
	setUp:   withSync((*guides.SiteReconciler).SyncServer),
	object:  site,
	children: []child{
		{kind: "Job", prefix: "$name-migrate", keepsEdits: true},
		{kind: "Deployment", prefix: "$name"},
		{kind: "Service", prefix: "$name"},
	},
	malformed: []string{siteWithoutImage, siteWithLongName},
}, {
	name:    "data",
	sources: []string{"test/internal/guides/data.go"},
	setUp: withSync(func(r *guides.SiteReconciler, ctx context.Context, site *v1alpha1.Site) (ctrl.Result, error) {
		return ctrl.Result{}, guides.ApplyStorage(ctx, r.Client, site)
	}),
	object:         site,
	children:       siteStorage,
	malformed:      []string{siteWithLongName},
	insteadOfUsual: testsBySituation{edit: onceKeepsEdits},
}, {
	name:    "last-backup",
	sources: []string{"test/internal/guides/backup.go"},
	setUp:   withSync((*guides.SiteReconciler).SyncWithBackup),
	object:  site,
	children: append([]child{{kind: "Deployment", prefix: "$name"}, {kind: "Service", prefix: "$name"}},
		siteStorage...),
	malformed: []string{siteWithLongName},
	afterUsual: testsBySituation{
		foreground: coveredIn("test/integration/cluster/argocd_test.go", "func TestGuideLastBackup("),
		restricted: func(f *fixture) { f.deleteAndWait(f.validObject("one")) }, // the Job must be accepted too
		malformed: coveredIn("test/integration/cluster/argocd_test.go",
			"func TestGuideLastBackupThatFailsKeepsTheSite("),
	},
}, {
	name:    "status",
	sources: []string{"test/internal/guides/status/status.go"},
	setUp: func(_ *fixture, mgr ctrl.Manager) error {
		return (&status.SiteReconciler{Client: mgr.GetClient()}).SetupWithManager(mgr)
	},
	prerequisites: []string{loginSecret},
	object:        site,
	checkWorks: func(f *fixture, name string) error {
		return f.checkField("Site", name, "admin", "status", "user")
	},
	malformed: []string{
		`{kind: Secret, metadata: {name: no-user}, stringData: {token: $marker}}`,
		`{kind: Site, metadata: {name: bad-key}, spec: {secretName: no-user}}`,
		`{kind: Site, metadata: {name: bad-name}, spec: {secretName: a/b}}`,
	},
	insteadOfUsual: testsBySituation{
		edit: expectEditsUndone("Site", "one", `{"status":{"user":"edited"}}`, `{"status":null}`),
	},
}, {
	name:    "references",
	sources: []string{"test/internal/guides/references/references.go"},
	setUp: func(_ *fixture, mgr ctrl.Manager) error {
		return (&references.SiteReconciler{Client: mgr.GetClient()}).SetupWithManager(mgr)
	},
	prerequisites:    []string{loginSecret},
	object:           site,
	noReadyCondition: true,
	children:         []child{{kind: "ConfigMap", prefix: "$name-config"}},
	checkWorks: func(f *fixture, name string) error {
		return f.checkField("ConfigMap", name+"-config", "admin", "data", "user")
	},
	malformed: []string{
		`{kind: Site, metadata: {name: invalid-secret}, spec: {secretName: a/b}}`,
		`{kind: Site, metadata: {name: $long}, spec: {}}`,
	},
}, {
	name:    "finalizers",
	sources: []string{"test/internal/guides/finalizers/finalizers.go"},
	setUp: func(_ *fixture, mgr ctrl.Manager) error {
		return (&finalizers.SiteReconciler{Client: mgr.GetClient()}).SetupWithManager(mgr)
	},
	object:   site,
	children: []child{{kind: "ConfigMap", prefix: "routes", isRetained: true}},
	checkWorks: func(f *fixture, name string) error {
		return f.checkField("ConfigMap", "routes", "/"+name, "data", name)
	},
	checkCleanedUp: func(f *fixture, name string) error {
		return client.IgnoreNotFound(f.checkField("ConfigMap", "routes", "", "data", name))
	},
	malformed: []string{`{kind: Site, metadata: {name: no-spec}}`},
}, {
	name:    "labeller",
	sources: []string{"test/internal/guides/labeller.go"},
	setUp: func(_ *fixture, mgr ctrl.Manager) error {
		return (&guides.Labeller{Client: mgr.GetClient()}).SetupWithManager(mgr)
	},
	object:           `{kind: ConfigMap, data: {key: value}}`,
	noReadyCondition: true,
	checkWorks: func(f *fixture, name string) error {
		return f.checkField("ConfigMap", name, "shop", "metadata", "labels", "team")
	},
	malformed: []string{`{kind: ConfigMap, metadata: {name: empty}, immutable: true}`},
	insteadOfUsual: testsBySituation{
		edit: expectEditsUndone("ConfigMap", "one", `{"metadata":{"labels":{"team":"edited"}}}`,
			`{"metadata":{"labels":null}}`),
	},
}, {
	name:          "tutorial",
	sources:       []string{"docs/tutorial.md"},
	build:         buildTutorial,
	args:          []string{"$namespace"},
	prerequisites: []string{loginSecret},
	object: `{kind: WorkerPool,
		spec: {image: example.com/worker, secretName: login, queues: [mail, new-orders]}}`,
	children: []child{{kind: "Deployment", prefix: "$name-"}},
	malformed: []string{
		`{kind: WorkerPool, metadata: {name: bad-queue},
			spec: {image: example.com/worker, secretName: login, queues: [No Name]}}`,
		`{kind: WorkerPool, metadata: {name: bad-secret},
			spec: {image: example.com/worker, secretName: a/b}}`,
	},
	afterUsual: testsBySituation{workers: twoPoolsWantOneDeployment},
}}

// The pool "one" with the queue "new-orders" and the pool "one-new" with the queue "orders" both
// want the Deployment "one-new-orders". The second pool must not take it over.
func twoPoolsWantOneDeployment(f *fixture) {
	second := f.create(`{kind: WorkerPool, metadata: {name: one-new},
		spec: {image: other, secretName: login, queues: [orders]}}`)[0]

	f.eventually("the first pool keeps one-new-orders", func() error {
		return f.checkReady(second, "reason", "NameTaken")
	})
}

type syncFunc func(*guides.SiteReconciler, context.Context, *v1alpha1.Site) (ctrl.Result, error)

// withSync sets up the reconciler of docs/children.md with another function in place of its sync.
func withSync(sync syncFunc) func(*fixture, ctrl.Manager) error {
	return func(_ *fixture, mgr ctrl.Manager) error {
		r := &guides.SiteReconciler{Client: mgr.GetClient()}
		work := func(ctx context.Context, site *v1alpha1.Site) (ctrl.Result, error) {
			return sync(r, ctx, site)
		}
		return ctrl.NewControllerManagedBy(mgr).For(&v1alpha1.Site{}, builder.IgnoreOwnStatus).TrackReads().
			Complete(reconcile.Func(func(ctx context.Context, req ctrl.Request) (ctrl.Result, error) {
				var site v1alpha1.Site
				if err := r.Get(ctx, req.NamespacedName, &site); err != nil {
					return ctrl.Result{}, client.IgnoreNotFound(err)
				}
				return keep.Status(ctx, r.Client, &site, work)
			}))
	}
}
