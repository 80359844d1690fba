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
	"github.com/wherry-dev/wherry/examples/guides"
	"github.com/wherry-dev/wherry/examples/guides/finalizers"
	"github.com/wherry-dev/wherry/examples/guides/references"
	"github.com/wherry-dev/wherry/examples/guides/status"
	"github.com/wherry-dev/wherry/examples/guides/v1alpha1"
)

const (
	site             = `{kind: Site, spec: {image: example.com/blog, secretName: login}}`
	siteWithoutImage = `{kind: Site, metadata: {name: bad-image}, spec: {}}`
	// Its name is valid, but too long for a suffix.
	siteWithLongName = `{kind: Site,
		metadata: {name: bad-$long$long$long-has-a-name-of-253-characters-the-most-that-a-name-allows},
		spec: {image: example.com/blog}}`
)

// siteStorage are the children that hold the data of a Site.
var siteStorage = []child{
	{kind: "Secret", prefix: "$name-password", isRetained: true, keepsEdits: true},
	{kind: "PersistentVolumeClaim", prefix: "$name-data", isRetained: true, keepsEdits: true},
}

// guideRows describes the reconcilers of the guides for TestSituations. A row has three parts:
//
//   - How to run the reconciler.
//   - A valid object, which the tests create under the name "one", and what must become of it.
//   - Malformed objects, and tests that replace or follow the usual test of a situation, such as
//     a manual edit or a restore. An object whose name begins with "bad" must get Ready=False.
//
// In manifests, $name is the object's name, and $marker a secret value that must not leak. $long is
// 64 characters, one more than a label value allows.
var guideRows = []row{
	childrenRow, stagesRow, serverRow, dataRow, statusRow,
	referencesRow, finalizersRow, outsideRow, labellerRow, tutorialRow,
}

// The basic reconciler runs a Deployment and a Service for each Site.
var childrenRow = row{
	name:    "children",
	sources: []string{"examples/guides/children.go"},
	setUp: func(_ *fixture, mgr ctrl.Manager) error {
		r := &guides.SiteReconciler{Client: mgr.GetClient()}
		return r.SetupWithManager(mgr)
	},

	object:   site,
	children: []child{{kind: "Deployment", prefix: "$name"}, {kind: "Service", prefix: "$name"}},

	malformed: []string{siteWithoutImage, siteWithLongName},
}

// SyncInStages runs a migration Job before it updates the Deployment.
var stagesRow = row{
	name:    "stages",
	sources: []string{"examples/guides/stages.go"},
	setUp:   withSync((*guides.SiteReconciler).SyncInStages),

	object: site,
	children: []child{
		{kind: "Job", prefix: "$name-migrate", keepsEdits: true},
		{kind: "Deployment", prefix: "$name"},
		{kind: "Service", prefix: "$name"},
	},

	malformed: []string{siteWithoutImage, siteWithLongName},
}

// SyncServer has the same stages, and also lets users scale and suspend a Site.
var serverRow = row{
	name:    "server",
	sources: []string{"examples/guides/server.go"},
	setUp:   withSync((*guides.SiteReconciler).SyncServer),

	object: site,
	children: []child{
		{kind: "Job", prefix: "$name-migrate", keepsEdits: true},
		{kind: "Deployment", prefix: "$name"},
		{kind: "Service", prefix: "$name"},
	},

	malformed: []string{siteWithoutImage, siteWithLongName},
}

// ApplyStorage creates only the password and the PVC of a Site.
var dataRow = row{
	name:    "data",
	sources: []string{"examples/guides/data.go"},
	setUp: withSync(func(r *guides.SiteReconciler, ctx context.Context, site *v1alpha1.Site) (ctrl.Result, error) {
		return ctrl.Result{}, guides.ApplyStorage(ctx, r.Client, site)
	}),

	object:   site,
	children: siteStorage,

	malformed:      []string{siteWithLongName},
	insteadOfUsual: testsBySituation{edit: onceKeepsEdits},
}

// This reconciler has no children. It copies the user's name from a Secret to the Site's status.
var statusRow = row{
	name:    "status",
	sources: []string{"examples/guides/status/status.go"},
	setUp: func(_ *fixture, mgr ctrl.Manager) error {
		r := &status.SiteReconciler{Client: mgr.GetClient()}
		return r.SetupWithManager(mgr)
	},

	prerequisites: []string{loginSecret},
	object:        site,
	checkWorks: func(f *fixture, name string) error {
		return f.checkField("Site", name, "status/user", "admin")
	},

	malformed: []string{
		`{kind: Secret, metadata: {name: no-user}, stringData: {token: $marker}}`,
		`{kind: Site, metadata: {name: bad-key}, spec: {secretName: no-user}}`,
		`{kind: Site, metadata: {name: bad-name}, spec: {secretName: a/b}}`, // not a valid name
	},
	insteadOfUsual: testsBySituation{
		edit: expectEditsUndone("Site", "one", `{"status":{"user":"edited"}}`, `{"status":null}`),
	},
}

// This reconciler copies the user's name from the Site's Secret to a ConfigMap.
var referencesRow = row{
	name:    "references",
	sources: []string{"examples/guides/references/references.go"},
	setUp: func(_ *fixture, mgr ctrl.Manager) error {
		r := &references.SiteReconciler{Client: mgr.GetClient()}
		return r.SetupWithManager(mgr)
	},

	prerequisites:    []string{loginSecret},
	object:           site,
	noReadyCondition: true,
	children:         []child{{kind: "ConfigMap", prefix: "$name-config"}},
	checkWorks: func(f *fixture, name string) error {
		return f.checkField("ConfigMap", name+"-config", "data/user", "admin")
	},

	malformed: []string{
		`{kind: Site, metadata: {name: invalid-secret}, spec: {secretName: a/b}}`, // not a valid name
		`{kind: Site, metadata: {name: $long}, spec: {}}`,
	},
}

// All Sites share the ConfigMap "routes". A finalizer removes the entry of a deleted Site.
var finalizersRow = row{
	name:    "finalizers",
	sources: []string{"examples/guides/finalizers/finalizers.go"},
	setUp: func(_ *fixture, mgr ctrl.Manager) error {
		r := &finalizers.SiteReconciler{Client: mgr.GetClient()}
		return r.SetupWithManager(mgr)
	},

	object:   site,
	children: []child{{kind: "ConfigMap", prefix: "routes", isRetained: true}},
	checkWorks: func(f *fixture, name string) error {
		return f.checkField("ConfigMap", "routes", "data/"+name, "/"+name)
	},
	checkCleanedUp: func(f *fixture, name string) error {
		return client.IgnoreNotFound(f.checkField("ConfigMap", "routes", "data/"+name, ""))
	},

	malformed: []string{`{kind: Site, metadata: {name: no-spec}}`},
}

// The labeller copies the label team=shop from the test's namespace to each ConfigMap that
// opts in.
var labellerRow = row{
	name:    "labeller",
	sources: []string{"examples/guides/labeller.go"},
	setUp: func(_ *fixture, mgr ctrl.Manager) error {
		r := &guides.Labeller{Client: mgr.GetClient()}
		return r.SetupWithManager(mgr)
	},

	object:           `{kind: ConfigMap, metadata: {annotations: {example.com/copy-team: "true"}}, data: {key: value}}`,
	noReadyCondition: true,
	checkWorks: func(f *fixture, name string) error {
		return f.checkField("ConfigMap", name, "metadata/labels/team", "shop")
	},

	malformed: []string{`{kind: ConfigMap, metadata: {name: empty, annotations: {example.com/copy-team: "true"}}, immutable: true}`},
	insteadOfUsual: testsBySituation{
		edit: expectEditsUndone("ConfigMap", "one", `{"metadata":{"labels":{"team":"edited"}}}`,
			`{"metadata":{"labels":null}}`),
	},
}

// The tutorial's operator runs a Deployment for each queue of a WorkerPool.
var tutorialRow = row{
	name:    "tutorial",
	sources: []string{"docs/tutorial.md"},
	build:   buildTutorial,
	args:    []string{"$namespace"},

	prerequisites: []string{loginSecret},
	object: `{kind: WorkerPool,
		spec: {image: example.com/worker, secretName: login, queues: [mail, new-orders]}}`,
	children: []child{{kind: "Deployment", prefix: "$name-"}},

	malformed: []string{
		`{kind: WorkerPool, metadata: {name: bad-queue},
			spec: {image: example.com/worker, secretName: login, queues: [No Name]}}`,
		`{kind: WorkerPool, metadata: {name: bad-secret},
			spec: {image: example.com/worker, secretName: a/b}}`, // not a valid name
	},
	afterUsual: testsBySituation{workers: twoPoolsWantOneDeployment},
}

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
