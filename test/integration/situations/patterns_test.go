// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package situations_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/watch"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/examples/patterns"
	"github.com/wherry-dev/wherry/examples/patterns/api"
	"github.com/wherry-dev/wherry/examples/patterns/fakeserver"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

// sharedSecretMetadata marks a Secret as one that the copier must distribute.
const sharedSecretMetadata = `namespace: $namespace-from, labels: {patterns.example.com/shared: "true"}`

// patternRows describes the reconcilers in examples/patterns for TestSituations. A row has three
// parts:
//
//   - How to run the reconciler.
//   - A valid object, which the tests create under the name "one", and what must become of it.
//   - Malformed objects, and tests that replace or follow the usual test of a situation, such as
//     a manual edit or a restore. An object whose name begins with "bad" must get Ready=False.
//
// In manifests, $name is the object's name, and $marker a secret value that must not leak.
var patternRows = []row{
	scheduleRow, rotationRow, workflowRow, agentRow, gatewayRow, copierRow, remoteRow, insideRow,
	membersRow,
}

// A Backup runs a Job every midnight, and records the last run that has succeeded.
// After a restore it does not own its earlier Jobs, and so never deletes them.
var scheduleRow = row{
	name:    "schedule",
	sources: []string{"examples/patterns/backup.go"},
	setUp: func(f *fixture, mgr ctrl.Manager) error {
		f.clock.Step(day) // after a restore, the next run is due
		r := &patterns.BackupReconciler{Client: mgr.GetClient(), Clock: f.clock}
		return r.SetupWithManager(mgr)
	},

	objectFromPage: "docs/patterns/scheduled-work.md",
	children:       []child{{kind: "Job", prefix: "$name-", staysUnowned: true}},
	checkWorks: func(f *fixture, name string) error {
		midnight := f.clock.Now().UTC().Truncate(day).Format(time.RFC3339)
		return f.checkField("Backup", name, "status/lastSuccess", midnight)
	},

	malformed: []string{
		`{kind: Backup, metadata: {name: bad-job}, spec: {hours: 24, history: 1, job: {image: " "}}}`,
	},
	insteadOfUsual: testsBySituation{
		edit: coveredIn("test/integration/patterns/backup_test.go", "func TestDeletedJobsDoNotRunAgain("),
	},
}

// A Token keeps a random value and the previous one in a Secret, and rotates them daily.
var rotationRow = row{
	name:    "rotation",
	sources: []string{"examples/patterns/token.go"},
	setUp: func(f *fixture, mgr ctrl.Manager) error {
		r := &patterns.TokenReconciler{Client: mgr.GetClient(), Clock: f.clock}
		return r.SetupWithManager(mgr)
	},

	objectFromPage: "docs/patterns/rotation.md",
	children:       []child{{kind: "Secret", prefix: "$name"}},
	checkWorks: func(f *fixture, name string) error {
		const length = 26 // of rand.Text
		secret := f.mustRead(f.objectNamed("Secret", name))
		return errors.Join(
			checkEqual("the length of token", len(secretValue(secret, "token")), length),
			checkEqual("the length of previous", len(secretValue(secret, "previous")), length))
	},

	// Somebody else's Secret has the name that the malformed Token needs.
	prerequisites: []string{`{kind: Secret, metadata: {name: bad-name}, stringData: {token: $marker}}`},
	malformed:     []string{`{kind: Token, metadata: {name: bad-name}, spec: {hours: 24}}`},
	insteadOfUsual: testsBySituation{edit: expectEditsUndone("Secret", "one",
		`{"data":{"token":null}}`, `{"data":{"token":""}}`, `{"data":{"previous":null}}`, `{"data":null}`)},
	afterUsual: testsBySituation{restore: rotationGoesOn},
}

// A Restart runs a Job, and then replaces the pods of a StatefulSet one at a time.
var workflowRow = row{
	name:    "workflow",
	sources: []string{"examples/patterns/restart.go"},
	setUp: func(f *fixture, mgr ctrl.Manager) error {
		r := &patterns.RestartReconciler{Client: mgr.GetClient(), Clock: f.clock}
		return r.SetupWithManager(mgr)
	},

	prerequisites: []string{`{kind: StatefulSet, metadata: {name: db},
		spec: {replicas: 3, podManagementPolicy: Parallel,
		updateStrategy: {type: OnDelete}, selector: {matchLabels: {app: db}},
		template: {metadata: {labels: {app: db}}, spec: ` + podSpec + `}}}`},
	object:   `{kind: Restart, spec: {statefulSet: db, job: {image: example.com/main}}}`,
	children: []child{{kind: "Job", prefix: "$name-prepare"}},

	malformed: []string{
		`{kind: Restart, metadata: {name: bad-name}, spec: {statefulSet: a/b}}`,
		`{kind: Restart, metadata: {name: bad-job}, spec: {statefulSet: db, job: {image: " "}}}`,
	},
	insteadOfUsual: testsBySituation{
		workers: twoRestartsOfOneStatefulSet,
		restore: restoredRestartDoesNotRunAgain,
		edit: coveredIn("test/integration/patterns/restart_test.go",
			"func TestDeletedJobRunsAgainOnlyAfterItsPod("),
	},
}

// The agent of a node finds the local pods that a Trace selects, and reports in status.nodes.
var agentRow = row{
	name:    "agent",
	sources: []string{"examples/patterns/agent.go"},
	setUp:   setUpAgent,
	options: func(_ *fixture, options *ctrl.Options) { patterns.CacheOneNode(options, "node-1") },

	prerequisites:    []string{`{kind: Pod, metadata: {name: web, labels: {app: web}}, spec: ` + podSpec + `}`},
	objectFromPage:   "docs/patterns/node-agents.md",
	noReadyCondition: true,
	checkWorks: func(f *fixture, name string) error {
		nodes := fieldText(f.mustRead(f.validObject(name)), "status", "nodes")
		if !strings.Contains(nodes, "Reconciled") {
			return fmt.Errorf("status.nodes is %q, want the reason Reconciled", nodes)
		}
		return checkTracedPods(f, name, 1)
	},
	checkCleanedUp: func(f *fixture, name string) error { return checkTracedPods(f, name, 0) },

	malformed:      []string{`{kind: Trace, metadata: {name: invalid-label}, spec: {app: "a, b"}}`},
	insteadOfUsual: testsBySituation{edit: agentRepairsItsEntryLater},
}

// The gateway combines all Routes into one routing table, with their certificates. This row leaves
// Secrets uncached, where more can fail. test/integration/patterns caches them.
//
// The restore has only one Route. Of two for the same host, the one that is restored first wins.
var gatewayRow = row{
	name:    "gateway",
	sources: []string{"examples/patterns/gateway.go", "examples/patterns/route.go"},
	setUp:   setUpGateway,

	prerequisites: []string{`{kind: Secret, metadata: {name: tls}, type: kubernetes.io/tls,
		stringData: {tls.crt: public, tls.key: $marker}}`},
	object:         `{kind: Route, spec: {host: $name.example.com, service: web, secret: tls}}`,
	checkWorks:     func(f *fixture, name string) error { return checkServedCertificate(f, name, "public") },
	checkCleanedUp: func(f *fixture, name string) error { return checkServedCertificate(f, name, "") },

	malformed: []string{`{kind: Route, metadata: {name: invalid-secret},
		spec: {host: other.example.com, service: web, secret: a/b}}`},
	insteadOfUsual: testsBySituation{
		workers: twoRoutesForOneHost,
		edit:    expectEditsUndone("Route", "one", `{"status":null}`),
	},
}

// The copier reconciles Namespaces, and copies the shared Secrets of one namespace into each.
var copierRow = row{
	name:    "copier",
	sources: []string{"examples/patterns/secrets.go"},
	setUp: func(f *fixture, mgr ctrl.Manager) error {
		r := &patterns.SecretCopier{
			Client: mgr.GetClient(),
			From:   f.namespace + "-from",
		}
		return r.SetupWithManager(mgr)
	},
	options: func(f *fixture, options *ctrl.Options) {
		options.Client.Cache, options.Cache.DefaultNamespaces = nil, nil
		patterns.CacheSharedSecrets(options)
		// The namespaces of other tests get no copies.
		options.Cache.ByObject[&corev1.Namespace{}] = cache.ByObject{
			Field: fields.OneTermEqualSelector("metadata.name", f.namespace),
		}
	},

	prerequisites: []string{
		`{kind: Namespace, metadata: {name: $namespace-from}}`,
		`{kind: Secret, metadata: {name: registry, ` + sharedSecretMetadata + `}, stringData: {token: $marker}}`,
	},
	noReadyCondition: true,
	children:         []child{{kind: "Secret", prefix: "registry"}},
	checkWorks: func(f *fixture, _ string) error {
		copied := f.mustRead(f.objectNamed("Secret", "registry"))
		return checkEqual("the copied token", secretValue(copied, "token"), secretMarker)
	},

	// The server rejects the copy, which lacks the annotation.
	malformed: []string{
		`{kind: ServiceAccount, metadata: {name: robot, namespace: $namespace-from}}`,
		`{kind: Secret, metadata: {name: account,
			annotations: {kubernetes.io/service-account.name: robot}, ` + sharedSecretMetadata + `},
			type: kubernetes.io/service-account-token, stringData: {token: $marker}}`,
	},
	insteadOfUsual: testsBySituation{workers: namespacesShareNothing},
}

// A RemoteApp has its children in the cluster whose kubeconfig is in a Secret. The remote cluster
// is the same as the operator's here. TestChildrenInAnotherCluster has two clusters.
var remoteRow = row{
	name:    "remote",
	sources: []string{"examples/patterns/remote.go"},
	setUp: func(_ *fixture, mgr ctrl.Manager) error {
		r := &patterns.RemoteAppReconciler{
			Client:  mgr.GetClient(),
			Poll:    time.Second / 2,
			Timeout: harness.Timeout,
		}
		return r.SetupWithManager(mgr)
	},

	prerequisites:  []string{`{kind: Secret, metadata: {name: spoke}, stringData: {kubeconfig: $kubeconfig}}`},
	objectFromPage: "docs/patterns/other-clusters.md",
	children: []child{
		// remote.go says what happens if somebody removes the anchor's label.
		{kind: "ConfigMap", prefix: "$name-anchor", keepsEdits: true},
		{kind: "Deployment", prefix: "$name"},
	},

	malformed: malformedRemoteApps(),
}

// An Account is an account in the server of an Instance. The fake keeps it on the Instance's PVC.
var insideRow = row{
	name:    "inside",
	sources: []string{"examples/patterns/account.go", "examples/patterns/instance.go"},
	setUp: func(f *fixture, mgr ctrl.Manager) error {
		instances := &patterns.InstanceReconciler{Client: mgr.GetClient()}
		accounts := &patterns.AccountReconciler{
			Client:  mgr.GetClient(),
			Server:  fakeserver.Server{Cluster: f.live},
			Timeout: harness.Timeout,
		}
		return errors.Join(instances.SetupWithManager(mgr), accounts.SetupWithManager(mgr))
	},

	prerequisites:  []string{`{kind: Instance, metadata: {name: db}, spec: {image: example.com/db}}`},
	objectFromPage: "docs/patterns/inside.md",
	children: []child{
		{kind: "Secret", prefix: "$name-account"},

		// These belong to the Instance.
		{kind: "PersistentVolumeClaim", prefix: "db-data", isRetained: true},
		{kind: "Secret", prefix: "db-password", isRetained: true},
	},
	checkWorks:     func(f *fixture, name string) error { return checkHasAccount(f, name, true) },
	checkCleanedUp: func(f *fixture, name string) error { return checkHasAccount(f, name, false) },

	malformed: []string{
		`{kind: Account, metadata: {name: bad-instance}, spec: {instance: missing}}`,
	},
	insteadOfUsual: testsBySituation{edit: expectEditsUndone("Account", "one", `{"status":null}`)},
}

// A Broker runs several members. Its application moves data at once here.
var membersRow = row{
	name:    "members",
	sources: []string{"examples/patterns/broker.go"},
	setUp: func(_ *fixture, mgr ctrl.Manager) error {
		rebalance := func(_ context.Context, broker *api.Broker) (int32, error) { return broker.Spec.Members, nil }
		r := &patterns.BrokerReconciler{Client: mgr.GetClient(), Rebalance: rebalance}
		return r.SetupWithManager(mgr)
	},

	objectFromPage: "docs/patterns/members.md",
	children: []child{
		{kind: "Secret", prefix: "$name-password", isRetained: true, keepsEdits: true},
		{kind: "PersistentVolumeClaim", prefix: "data-$name", isRetained: true, keepsEdits: true},
		{kind: "ConfigMap", prefix: "$name-config"},
		{kind: "Service", prefix: "$name"},
		{kind: "StatefulSet", prefix: "$name"},
	},

	malformed: []string{
		`{kind: Broker, metadata: {name: bad-class}, spec: {image: broker, members: 3, storage: 1Gi, storageClass: missing}}`,
		`{kind: Broker, metadata: {name: bad-image}, spec: {image: Not An Image, members: 3, storage: 1Gi}}`,
	},
}

// checkHasAccount checks whether an account is on the Instance's PVC. A missing PVC has none.
func checkHasAccount(f *fixture, name string, want bool) error {
	var pvc corev1.PersistentVolumeClaim
	key := client.ObjectKey{Namespace: f.namespace, Name: "db-data"}
	f.must(client.IgnoreNotFound(f.live.Get(f.Context(), key, &pvc)))

	account, err := fakeserver.Stored(&pvc, name)
	return errors.Join(err, checkEqual("the PVC has the account", account != nil, want))
}

// A restored Restart fails, and so replaces no pod a second time.
func restoredRestartDoesNotRunAgain(f *fixture) {
	f.deploy()

	f.loseAndRestore()

	f.eventually("the restored Restart has failed", func() error {
		return f.checkReady(f.validObject("one"), "reason", "RestartFailed")
	})
	failure := fieldText(f.mustRead(f.validObject("one")), "status", "failure")
	if !strings.Contains(failure, "was restored") {
		f.Errorf("the failure is %q, want one that names the restore", failure)
	}
}

// A restored token must be rotated when it is due, and stay available as the previous one.
func rotationGoesOn(f *fixture) {
	before := secretValue(f.mustRead(f.objectNamed("Secret", "one")), "token")

	// The reconciler's timer waits in real time, so an annotation triggers the reconcile.
	f.clock.Step(day)
	f.patch(f.validObject("one"), `{"metadata":{"annotations":{"example.com/wake":"now"}}}`)

	f.eventually("the restored token is rotated", func() error {
		secret := f.mustRead(f.objectNamed("Secret", "one"))
		isNew := secretValue(secret, "token") != before
		return errors.Join(checkEqual("the token is new", isNew, true),
			checkEqual("previous", secretValue(secret, "previous"), before))
	})
}

// Two Restarts of the same StatefulSet must never take down two pods at once.
func twoRestartsOfOneStatefulSet(f *fixture) {
	f.createPrerequisites()
	f.eventually("all pods are ready", func() error {
		return f.checkField("StatefulSet", "db", "status/readyReplicas", "3")
	})

	// Each Restart is about to delete a different pod, as if one had been created after the other.
	var pods corev1.PodList
	f.must(f.live.List(f.Context(), &pods, client.InNamespace(f.namespace)))
	for i, name := range []string{"one", "two"} {
		f.createValid(name)
		const status = `{"status":{"phase":"Deleting","deadline":%q,"pods":[{"name":%q,"uid":%q}]}}`
		deadline := f.clock.Now().Add(time.Hour).Format(time.RFC3339)
		f.patch(f.validObject(name), fmt.Sprintf(status, deadline, pods.Items[i].Name, pods.Items[i].UID))
	}

	// New pods take a second to become ready, so that an overlap would be seen.
	f.patch(f.objectNamed("StatefulSet", "db"),
		`{"spec":{"template":{"metadata":{"annotations":{"wherry.dev/simulate":"not-ready:1s"}}}}}`)
	ctx, cancel := context.WithTimeout(f.Context(), harness.Timeout)
	defer cancel()
	events, err := f.live.Watch(ctx, &corev1.PodList{}, client.InNamespace(f.namespace))
	f.must(err)
	defer events.Stop()

	f.writeDelay = overlappingWriteDelay
	f.startOperator()

	down := map[string]bool{}
	for replaced := 0; replaced < 2; {
		event := <-events.ResultChan()
		pod, ok := event.Object.(*corev1.Pod)
		switch {
		case !ok:
			f.Fatalf("the watch has ended after %d of 2 replacements: %v", replaced, event.Object)
		case event.Type == watch.Deleted || keep.Ready(pod) != nil:
			down[pod.Name] = true
		case down[pod.Name]:
			delete(down, pod.Name)
			replaced++
		}
		if len(down) > 1 {
			f.Fatalf("%d of 3 pods are down, want at most 1: %v", len(down), down)
		}
	}
	for _, name := range []string{"one", "two"} {
		f.eventually(name+" ends", func() error {
			return f.checkField("Restart", name, "status/phase", "Succeeded")
		})
	}
}

// setUpAgent runs the node agent with a SetPods that records the number of pods for each Trace, and
// fails the test if it is called concurrently.
func setUpAgent(f *fixture, mgr ctrl.Manager) error {
	var calls atomic.Int64
	setPods := func(_ context.Context, trace types.NamespacedName, pods []corev1.Pod) error {
		if now := calls.Add(1); now > 1 {
			f.Errorf("%d calls of SetPods run at once, want 1", now)
		}
		defer calls.Add(-1)
		time.Sleep(f.writeDelay)
		f.published.Store(trace.Name, len(pods))
		return nil
	}
	r := &patterns.Agent{Client: mgr.GetClient(), Node: "node-1", SetPods: setPods}
	return r.SetupWithManager(mgr)
}

func checkTracedPods(f *fixture, trace string, want int) error {
	got, _ := f.published.Load(trace)
	return checkEqual[any]("traced pods", got, want)
}

// setUpGateway runs both reconcilers of the gateway, and records the routing table that it
// publishes.
func setUpGateway(f *fixture, mgr ctrl.Manager) error {
	publish := func(_ context.Context, table map[string]patterns.Backend) error {
		f.published.Store("table", table)
		return nil
	}
	gateway := &patterns.Gateway{Client: mgr.GetClient(), Publish: publish}
	routes := &patterns.RouteReconciler{Client: mgr.GetClient()}
	return errors.Join(gateway.SetupWithManager(mgr), routes.SetupWithManager(f.Context(), mgr))
}

func checkServedCertificate(f *fixture, route, want string) error {
	table, ok := f.published.Load("table")
	if !ok {
		return errors.New("the gateway has published no table")
	}
	backend := table.(map[string]patterns.Backend)[route+".example.com"]
	return checkEqual("the certificate", string(backend.Certificate), want)
}

// If two Routes for the same host are reconciled at once, the older one gets the host.
func twoRoutesForOneHost(f *fixture) {
	f.createPrerequisites()
	f.createValid("one")
	rival := f.create(`{kind: Route, metadata: {name: two},
		spec: {host: one.example.com, service: web, secret: other}}`)[0]
	f.writeDelay = overlappingWriteDelay
	f.startOperator()

	f.eventually("the younger Route gives way", func() error {
		return f.checkReady(rival, "reason", "HostTaken")
	})
	f.awaitWorking("one")
}
