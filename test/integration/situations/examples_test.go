// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package situations_test

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"strconv"
	"time"

	rbacv1 "k8s.io/api/rbac/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/external"
	database "github.com/wherry-dev/wherry/examples/database/reconciler"
	"github.com/wherry-dev/wherry/examples/hosted/provider"
	hosted "github.com/wherry-dev/wherry/examples/hosted/reconciler"
	replicaset "github.com/wherry-dev/wherry/examples/replicaset/reconciler"
)

const (
	// All valid ReplicaSets have the same selector.
	replicaSet = `{kind: ReplicaSet, spec: {replicas: 2, selector: {matchLabels: {app: web}},
		template: {metadata: {labels: {app: web}}, spec: ` + podSpec + `}}}`

	// The server rejects its pods, because their PriorityClass does not exist.
	replicaSetWithRejectedPods = `{kind: ReplicaSet, metadata: {name: rejected},
		spec: {selector: {matchExpressions: [{key: app, operator: In, values: [other]}]},
		template: {metadata: {labels: {app: other}}, spec: {priorityClassName: missing, ` + containers + `}}}}`

	// Two examples have a kind named Database.
	ownDatabase    = `apiVersion: data.example.com/v1, kind: Database`
	hostedDatabase = `apiVersion: hosted.example.com/v1, kind: Database`
)

var namespacesShareNothing = cannotOccur("the objects are namespaces, and a reconcile writes only into its own")

// exampleRows describes the programs in examples for TestSituations. A row has three parts:
//
//   - How to run the reconciler.
//   - A valid object, which the tests create under the name "one", and what must become of it.
//   - Malformed objects, and tests that replace or follow the usual test of a situation, such as
//     a manual edit or a restore. An object whose name begins with "bad" must get Ready=False.
//
// In manifests, $name is the object's name, and $marker a secret value that must not leak. $long is
// 64 characters, one more than a label value allows.
var exampleRows = []row{
	scaffoldRow, databaseRow, hostedRow, replicasetRow, podcountRow, greeterRow, serviceRow,
	tracingRow, fleetRow,
}

// The operator of a new project runs a Deployment and a Service for each Website.
var scaffoldRow = row{
	name:    "scaffold",
	sources: []string{"examples/operator/internal/controller/website_controller.go"},
	build:   buildProgram("examples/operator/cmd"),
	args: []string{
		"--watch-namespaces=$namespace",
		"--webhook-port=-1",
		"--health-probe-bind-address=0",
		"--zap-log-level=5",
	},

	prerequisites: []string{loginSecret},
	object:        `{kind: Website, spec: {html: Hello, secretName: login}}`,
	children:      []child{{kind: "Deployment", prefix: "$name"}, {kind: "Service", prefix: "$name"}},

	malformed: []string{
		`{kind: Website, metadata: {name: bad-$long}, spec: {secretName: login}}`,
		`{kind: Website, metadata: {name: bad-secret}, spec: {secretName: missing}}`,
	},
}

// The database example runs a server and an application. Its password and PVCs outlive a Database.
var databaseRow = row{
	name:    "database",
	sources: []string{"examples/database/reconciler/reconciler.go"},
	setUp:   func(_ *fixture, mgr ctrl.Manager) error { return database.SetUp(mgr) },
	options: func(_ *fixture, options *ctrl.Options) {
		options.Cache.DefaultNamespaces = nil // it has children outside the namespace
	},

	object: `{` + ownDatabase + `, spec: {image: example.com/shop, storage: 1Gi}}`,
	children: []child{
		{kind: "Secret", prefix: "$name-password", isRetained: true, keepsEdits: true},
		{kind: "PersistentVolumeClaim", prefix: "$name-backup", isRetained: true, keepsEdits: true},
		{kind: "PersistentVolumeClaim", prefix: "data-$name", isRetained: true, keepsEdits: true},
		{kind: "Service", prefix: "$name-server"},
		{kind: "StatefulSet", prefix: "$name-server"},
		{kind: "Deployment", prefix: "$name-app"},
	},
	checkCleanedUp: func(f *fixture, name string) error {
		key := client.ObjectKey{Name: "database:" + f.namespace + ":" + name}
		err := f.live.Get(f.Context(), key, &rbacv1.ClusterRoleBinding{})
		return checkEqual("the ClusterRoleBinding is gone", apierrors.IsNotFound(err), true)
	},

	malformed: []string{`{` + ownDatabase + `, metadata: {name: bad-class},
			spec: {image: shop, storage: 1Gi, storageClass: No Name}}`},
	// Its Secret keeps edits because of Once. dataRow tests that limit.
}

// The hosted example creates a database at a provider outside the cluster, and deletes it there.
var hostedRow = row{
	name:    "hosted",
	sources: []string{"examples/hosted/reconciler/reconciler.go"},
	setUp:   setUpHosted,

	prerequisites: []string{loginSecret},
	object:        `{` + hostedDatabase + `, spec: {gigabytes: 1, credentials: login, deletionPolicy: Delete}}`,
	children: []child{
		{kind: "Secret", prefix: "$name-password", keepsEdits: true},
		{kind: "Secret", prefix: "$name-connection"},
	},
	checkWorks: providerHasThePassword,
	checkCleanedUp: func(f *fixture, _ string) error {
		return checkEqual("databases at the provider", len(f.provider.Databases()), 0)
	},

	malformed: []string{
		// The key must be "token", and its value must be valid in an HTTP header.
		`{kind: Secret, metadata: {name: wrong-key}, stringData: {Token: $marker}}`,
		`{kind: Secret, metadata: {name: two-lines}, stringData: {token: "$marker\n$marker"}}`,
		`{` + hostedDatabase + `, metadata: {name: bad-key},
			spec: {gigabytes: 1, credentials: wrong-key, deletionPolicy: Delete}}`,
		`{` + hostedDatabase + `, metadata: {name: bad-token},
			spec: {gigabytes: 1, credentials: two-lines, deletionPolicy: Delete}}`,
		`{` + hostedDatabase + `, metadata: {name: bad-size},
			spec: {gigabytes: 9999, credentials: login, deletionPolicy: Delete}}`,
	},
	afterUsual: testsBySituation{edit: hostedReportsAnEmptiedPassword},
}

// The replicaset example replaces Kubernetes' own ReplicaSet controller.
var replicasetRow = row{
	name:               "replicaset",
	sources:            []string{"examples/replicaset/reconciler/replicaset.go"},
	ownCluster:         true,
	withoutControllers: []string{"replicaset"},
	setUp: func(_ *fixture, mgr ctrl.Manager) error {
		r := &replicaset.ReplicaSet{
			Client: mgr.GetClient(),
			Live:   mgr.GetAPIReader(),
			Scheme: scheme,
		}
		return r.SetupWithManager(mgr)
	},

	object:           replicaSet,
	noReadyCondition: true,
	children:         []child{{kind: "Pod", prefix: "$name-"}},
	checkWorks: func(f *fixture, name string) error {
		return f.checkField("ReplicaSet", name, "status/readyReplicas", "2")
	},

	malformed: []string{replicaSetWithRejectedPods},
	insteadOfUsual: testsBySituation{
		edit: coveredIn("test/integration/replicaset/adoption_test.go",
			"a pod whose labels no longer match is released unchanged, and replaced"),
	},
}

// The podcount example labels each ReplicaSet with the number of its pods.
var podcountRow = row{
	name:    "podcount",
	sources: []string{"examples/podcount/main.go"},
	build:   buildProgram("examples/podcount"),

	object:           replicaSet,
	noReadyCondition: true,
	checkWorks: func(f *fixture, name string) error {
		return f.checkField("ReplicaSet", name, "metadata/labels/pod-count", "2")
	},

	malformed: []string{replicaSetWithRejectedPods},
	insteadOfUsual: testsBySituation{
		edit: expectEditsUndone("ReplicaSet", "one", `{"metadata":{"labels":{"pod-count":"9"}}}`,
			`{"metadata":{"labels":null}}`),
	},
}

// The greeter example adds a greeting to each ConfigMap that has the key "name".
var greeterRow = row{
	name:       "greeter",
	sources:    []string{"examples/greeter/main.go"},
	ownCluster: true, // it would add a greeting to the ConfigMaps of fleet
	build:      buildWithTestOptions("examples/greeter"),

	object:           `{kind: ConfigMap, data: {name: $name}}`,
	noReadyCondition: true,
	checkWorks: func(f *fixture, name string) error {
		return f.checkField("ConfigMap", name, "data/greeting", "Hello, "+name+"!")
	},

	malformed: []string{
		`{kind: ConfigMap, metadata: {name: empty}}`,
		`{kind: ConfigMap, metadata: {name: frozen}, immutable: true, data: {name: ice}}`,
	},
	// TestOwnership in examples/greeter covers further edits.
	insteadOfUsual: testsBySituation{edit: expectEditsUndone("ConfigMap", "one", `{"data":{"greeting":null}}`)},
}

// The service example only logs failed pods. The annotation makes a pod fail.
var serviceRow = row{
	name:    "service",
	sources: []string{"examples/service/controller.go"},
	build:   buildProgram("examples/service"),
	args:    []string{"--controller", "--address=127.0.0.1:0"},

	object:           `{kind: Pod, metadata: {annotations: {wherry.dev/simulate: fail}}, spec: ` + podSpec + `}`,
	noReadyCondition: true,
	checkWorks: func(f *fixture, name string) error {
		return f.checkLogged("A pod has failed", f.namespace, "name="+name)
	},

	malformed: []string{
		`{kind: Pod, metadata: {name: pending}, spec: {nodeSelector: {zone: none}, ` + containers + `}}`,
	},
	insteadOfUsual: testsBySituation{
		edit:    cannotOccur("it writes nothing"),
		restore: cannotOccur("it writes nothing"),
	},
}

// The tracing example reconciles Namespaces, and creates a ConfigMap in each.
var tracingRow = row{
	name:    "tracing",
	sources: []string{"examples/tracing/main.go"},
	build:   buildWithTestOptions("examples/tracing"),

	noReadyCondition: true,
	children:         []child{{kind: "ConfigMap", prefix: "welcome", staysUnowned: true}},

	insteadOfUsual: testsBySituation{
		workers:   namespacesShareNothing,
		edit:      tracingKeepsEdits,
		malformed: cannotOccur("it uses only the name of a namespace"),
	},
}

// The fleet example writes the name of a cluster into each of its namespaces. That is the name of
// the kubeconfig file, which startProgram calls "home".
var fleetRow = row{
	name:    "fleet",
	sources: []string{"examples/fleet/reconciler.go"},
	build:   buildProgram("examples/fleet"),
	args:    []string{"--clusters=."},

	noReadyCondition: true,
	children:         []child{{kind: "ConfigMap", prefix: "cluster-info"}},
	checkWorks: func(f *fixture, _ string) error {
		return f.checkField("ConfigMap", "cluster-info", "data/name", "home")
	},

	insteadOfUsual: testsBySituation{workers: namespacesShareNothing, malformed: fleetWithInvalidKubeconfigs},
}

// If the Secret loses its password, the reconciler must report that, not send an empty password.
func hostedReportsAnEmptiedPassword(f *fixture) {
	f.patch(f.objectNamed("Secret", "one-password"), `{"data":null}`)
	f.eventually("no empty password is sent", func() error {
		return f.checkReady(f.validObject("one"), "reason", "PasswordMissing")
	})

	f.patch(f.objectNamed("Secret", "one-password"), `{"stringData":{"password":"$marker"}}`)
	f.awaitWorking("one")
}

// setUpHosted gives the reconciler a fake provider that accepts secretMarker as its token.
func setUpHosted(f *fixture, mgr ctrl.Manager) error {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		if req.Header.Get("Authorization") == "Bearer "+secretMarker {
			req.Header.Set("Authorization", "Bearer "+provider.FakeToken)
		}
		f.provider.ServeHTTP(w, req)
	}))
	f.Cleanup(server.Close)

	// If bad-size is deleted while the provider rejects its creation, the status cannot record the
	// rejection, and the deletion waits for CreateWait.
	r := &hosted.Reconciler{
		Client:  mgr.GetClient(),
		Options: &external.Options{URL: server.URL, KeyPrefix: "test", Poll: time.Second, CreateWait: 2 * time.Second},
	}
	return r.SetupWithManager(mgr)
}

// providerHasThePassword expects exactly one database, with the password that applications get.
func providerHasThePassword(f *fixture, name string) error {
	var passwords []string
	for _, db := range f.provider.Databases() {
		if db.Key == "test."+f.namespace+"."+name {
			passwords = append(passwords, db.Password)
		}
	}

	stored := secretValue(f.mustRead(f.objectNamed("Secret", name+"-password")), "password")
	published := secretValue(f.mustRead(f.objectNamed("Secret", name+"-connection")), "password")
	return errors.Join(checkEqual("passwords at the provider", passwords, []string{stored}),
		checkEqual("the published password", published, stored))
}

// The fleet example must log each kubeconfig that it cannot use, and still serve the valid one.
func fleetWithInvalidKubeconfigs(f *fixture) {
	dir := f.TempDir()
	for name, kubeconfig := range invalidKubeconfigs {
		writeFile(f.T, dir, name, f.expand(kubeconfig))
	}
	f.startProgram(dir)

	f.awaitWorking("one")
	for name := range invalidKubeconfigs {
		f.eventually("the log names the file", func() error {
			return f.checkLogged("Cannot use a kubeconfig", strconv.Quote(name))
		})
	}
}
