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
	"github.com/wherry-dev/wherry/test/internal/harness"
)

const original = `namespace: $namespace-from, labels: {patterns.example.com/shared: "true"}`

var patternRows = []row{{
	name: "schedule", sources: []string{"examples/patterns/backup.go"},
	setUp: func(c *cell, mgr ctrl.Manager) error {
		c.clock.Step(day) // after a restore, the next run is due
		return (&patterns.BackupReconciler{Client: mgr.GetClient(), Clock: c.clock}).SetupWithManager(mgr)
	},
	sample:   "docs/scheduled-work.md",
	children: []child{{kind: "Job", prefix: "$name-", staysUnowned: true}},
	works: func(c *cell, name string) error {
		return c.has("Backup", name, c.clock.Now().UTC().Truncate(day).Format(time.RFC3339), "status", "lastSuccess")
	},
	malformed: []string{
		`{kind: Backup, metadata: {name: bad-job}, spec: {hours: 24, history: 1, job: {}}}`,
		`{kind: Backup, metadata: {name: undecodable}, spec: {hours: 24, history: 1, job: {template: text}}}`,
	},
	instead: cells{edit: see("test/integration/patterns/backup_test.go", "func TestDeletedJobsDoNotRunAgain(")},
	also:    cells{restore: see("docs/scheduled-work.md", "a restored Backup does not delete the Jobs from before the restore")},
}, {
	name: "rotation", sources: []string{"examples/patterns/token.go"},
	setUp: func(c *cell, mgr ctrl.Manager) error {
		return (&patterns.TokenReconciler{Client: mgr.GetClient(), Clock: c.clock}).SetupWithManager(mgr)
	},
	sample:   "docs/rotation.md",
	children: []child{{kind: "Secret", prefix: "$name"}},
	works: func(c *cell, name string) error {
		const length = 26 // of rand.Text
		secret := c.current(c.named("Secret", name))
		return errors.Join(
			equal("the length of token", len(secretValue(secret, "token")), length),
			equal("the length of previous", len(secretValue(secret, "previous")), length))
	},
	needs:     []string{`{kind: Secret, metadata: {name: bad-name}, stringData: {token: $marker}}`},
	malformed: []string{`{kind: Token, metadata: {name: bad-name}, spec: {hours: 24}}`},
	instead: cells{edit: undoes("Secret", "one",
		`{"data":{"token":null}}`, `{"data":{"token":""}}`, `{"data":{"previous":null}}`, `{"data":null}`)},
	also: cells{restore: rotationGoesOn},
}, {
	name: "workflow", sources: []string{"examples/patterns/restart.go"},
	setUp: func(c *cell, mgr ctrl.Manager) error {
		return (&patterns.RestartReconciler{Client: mgr.GetClient(), Clock: c.clock}).SetupWithManager(mgr)
	},
	needs: []string{`{kind: StatefulSet, metadata: {name: db}, spec: {replicas: 3, podManagementPolicy: Parallel,
		updateStrategy: {type: OnDelete}, selector: {matchLabels: {app: db}},
		template: {metadata: {labels: {app: db}}, spec: ` + podSpec + `}}}`},
	object:   `{kind: Restart, spec: {statefulSet: db, job: {template: {spec: {restartPolicy: Never, ` + containers + `}}}}}`,
	children: []child{{kind: "Job", prefix: "$name-prepare"}},
	malformed: []string{
		`{kind: Restart, metadata: {name: bad-name}, spec: {statefulSet: a/b}}`,
		`{kind: Restart, metadata: {name: bad-job}, spec: {statefulSet: db, job: {}}}`,
		`{kind: Restart, metadata: {name: undecodable}, spec: {statefulSet: db, job: {template: text}}}`,
	},
	instead: cells{
		workers: twoRestartsOfOneStatefulSet,
		restore: see("docs/workflows.md", "Leave workflows out of your backups"),
		edit:    see("test/integration/patterns/restart_test.go", "func TestDeletedJobRunsAgainOnlyAfterItsPod("),
	},
}, {
	name: "agent", sources: []string{"examples/patterns/agent.go"},
	setUp:   setUpAgent,
	options: func(_ *cell, options *ctrl.Options) { patterns.CacheOneNode(options, "node-1") },
	needs:   []string{`{kind: Pod, metadata: {name: web, labels: {app: web}}, spec: ` + podSpec + `}`},
	sample:  "docs/node-agents.md", hasNoReady: true,
	works: func(c *cell, name string) error {
		if nodes := text(c.current(c.good(name)), "status", "nodes"); !strings.Contains(nodes, "Reconciled") {
			return fmt.Errorf("status.nodes is %q, want the reason Reconciled", nodes)
		}
		return tracesPods(c, name, 1)
	},
	cleanedUp: func(c *cell, name string) error { return tracesPods(c, name, 0) },
	malformed: []string{`{kind: Trace, metadata: {name: invalid-label}, spec: {app: "a, b"}}`},
	instead:   cells{edit: see("docs/node-agents.md", "An agent does not notice an edit of its entry")},
}, {
	// This row leaves Secrets uncached, where more can fail. test/integration/patterns caches them.
	name: "gateway", sources: []string{"examples/patterns/gateway.go", "examples/patterns/route.go"},
	setUp:     setUpGateway,
	needs:     []string{`{kind: Secret, metadata: {name: tls}, type: kubernetes.io/tls, stringData: {tls.crt: public, tls.key: $marker}}`},
	object:    `{kind: Route, spec: {host: $name.example.com, service: web, secret: tls}}`,
	works:     func(c *cell, name string) error { return servesCertificate(c, name, "public") },
	cleanedUp: func(c *cell, name string) error { return servesCertificate(c, name, "") },
	malformed: []string{`{kind: Route, metadata: {name: invalid-secret}, spec: {host: other.example.com, service: web, secret: a/b}}`},
	instead:   cells{workers: twoRoutesForOneHost, edit: undoes("Route", "one", `{"status":null}`)},
	also:      cells{restore: see("docs/many-to-one.md", "the Route that is restored first gets the host")},
}, {
	name: "copier", sources: []string{"examples/patterns/secrets.go"},
	setUp: func(c *cell, mgr ctrl.Manager) error {
		return (&patterns.SecretCopier{Client: mgr.GetClient(), From: c.namespace + "-from"}).SetupWithManager(mgr)
	},
	options: func(c *cell, options *ctrl.Options) {
		options.Client.Cache, options.Cache.DefaultNamespaces = nil, nil
		patterns.CacheSharedSecrets(options)
		// The namespaces of other cells get no copies.
		options.Cache.ByObject[&corev1.Namespace{}] = cache.ByObject{Field: fields.OneTermEqualSelector("metadata.name", c.namespace)}
	},
	needs: []string{
		`{kind: Namespace, metadata: {name: $namespace-from}}`,
		`{kind: Secret, metadata: {name: registry, ` + original + `}, stringData: {token: $marker}}`,
	},
	hasNoReady: true,
	children:   []child{{kind: "Secret", prefix: "registry"}},
	works: func(c *cell, _ string) error {
		return equal("the copy", secretValue(c.current(c.named("Secret", "registry")), "token"), marker)
	},
	// The server rejects the copy, which lacks the annotation.
	malformed: []string{
		`{kind: ServiceAccount, metadata: {name: robot, namespace: $namespace-from}}`,
		`{kind: Secret, metadata: {name: account, annotations: {kubernetes.io/service-account.name: robot}, ` + original + `},
			type: kubernetes.io/service-account-token, stringData: {token: $marker}}`,
	},
	instead: cells{workers: namespacesShareNothing},
}, {
	// The hub is its own spoke here. TestChildrenInAnotherCluster has two clusters.
	name: "remote", sources: []string{"examples/patterns/remote.go"},
	setUp: func(_ *cell, mgr ctrl.Manager) error {
		return (&patterns.RemoteAppReconciler{Client: mgr.GetClient(), Poll: time.Second / 2, Timeout: harness.Timeout}).SetupWithManager(mgr)
	},
	needs:     []string{`{kind: Secret, metadata: {name: spoke}, stringData: {kubeconfig: $kubeconfig}}`},
	sample:    "docs/other-clusters.md",
	children:  []child{{kind: "ConfigMap", prefix: "$name-anchor", keepsEdits: true}, {kind: "Deployment", prefix: "$name"}},
	malformed: malformedRemoteApps(),
	also:      cells{edit: see("examples/patterns/remote.go", "If somebody removes the anchor's label")},
}}

func rotationGoesOn(c *cell) {
	before := secretValue(c.current(c.named("Secret", "one")), "token")

	c.clock.Step(day)
	c.patch(c.good("one"), `{"metadata":{"annotations":{"example.com/wake":"now"}}}`) // the timer waits in real time

	c.eventually("the restored token is rotated", func() error {
		secret := c.current(c.named("Secret", "one"))
		isNew := secretValue(secret, "token") != before
		return errors.Join(equal("the token is new", isNew, true), equal("previous", secretValue(secret, "previous"), before))
	})
}

// The Restarts have got to different pods, as they do if one is created after the other.
func twoRestartsOfOneStatefulSet(c *cell) {
	c.createNeeds()
	c.eventually("all pods are ready", func() error { return c.has("StatefulSet", "db", "3", "status", "readyReplicas") })
	var pods corev1.PodList
	c.must(c.live.List(c.Context(), &pods, client.InNamespace(c.namespace)))
	for i, name := range []string{"one", "two"} {
		c.add(name)
		c.patch(c.good(name), fmt.Sprintf(`{"status":{"phase":"Deleting","deadline":%q,"pods":[{"name":%q,"uid":%q}]}}`,
			c.clock.Now().Add(time.Hour).Format(time.RFC3339), pods.Items[i].Name, pods.Items[i].UID))
	}
	c.patch(c.named("StatefulSet", "db"), `{"spec":{"template":{"metadata":{"annotations":{"wherry.dev/simulate":"not-ready:1s"}}}}}`)
	ctx, cancel := context.WithTimeout(c.Context(), harness.Timeout)
	defer cancel()
	events, err := c.live.Watch(ctx, &corev1.PodList{}, client.InNamespace(c.namespace))
	c.must(err)
	defer events.Stop()

	c.writeDelay = overlap
	c.start()

	down := map[string]bool{}
	for replaced := 0; replaced < 2; {
		event := <-events.ResultChan()
		pod, ok := event.Object.(*corev1.Pod)
		switch {
		case !ok:
			c.Fatalf("the watch has ended after %d of 2 replacements: %v", replaced, event.Object)
		case event.Type == watch.Deleted || keep.Ready(pod) != nil:
			down[pod.Name] = true
		case down[pod.Name]:
			delete(down, pod.Name)
			replaced++
		}
		if len(down) > 1 {
			c.Fatalf("%d of 3 pods are down, want at most 1: %v", len(down), down)
		}
	}
	for _, name := range []string{"one", "two"} {
		c.eventually(name+" ends", func() error { return c.has("Restart", name, "Succeeded", "status", "phase") })
	}
}

func setUpAgent(c *cell, mgr ctrl.Manager) error {
	var calls atomic.Int64
	setPods := func(_ context.Context, trace types.NamespacedName, pods []corev1.Pod) error {
		if now := calls.Add(1); now > 1 {
			c.Errorf("%d calls of SetPods run at once, want 1", now)
		}
		defer calls.Add(-1)
		time.Sleep(c.writeDelay)
		c.published.Store(trace.Name, len(pods))
		return nil
	}
	return (&patterns.Agent{Client: mgr.GetClient(), Node: "node-1", SetPods: setPods}).SetupWithManager(mgr)
}

func tracesPods(c *cell, trace string, want int) error {
	got, _ := c.published.Load(trace)
	return equal[any]("traced pods", got, want)
}

func setUpGateway(c *cell, mgr ctrl.Manager) error {
	publish := func(_ context.Context, table map[string]patterns.Backend) error {
		c.published.Store("table", table)
		return nil
	}
	gateway, routes := &patterns.Gateway{Client: mgr.GetClient(), Publish: publish}, &patterns.RouteReconciler{Client: mgr.GetClient()}
	return errors.Join(gateway.SetupWithManager(mgr), routes.SetupWithManager(c.Context(), mgr))
}

func servesCertificate(c *cell, route, want string) error {
	table, ok := c.published.Load("table")
	if !ok {
		return errors.New("the gateway has published no table")
	}
	return equal("the certificate", string(table.(map[string]patterns.Backend)[route+".example.com"].Certificate), want)
}

func twoRoutesForOneHost(c *cell) {
	c.createNeeds()
	c.add("one")
	rival := c.create(`{kind: Route, metadata: {name: two}, spec: {host: one.example.com, service: web, secret: other}}`)[0]
	c.writeDelay = overlap
	c.start()

	c.eventually("the younger Route gives way", func() error { return c.ready(rival, "reason", "HostTaken") })
	c.awaitWorking("one")
}
