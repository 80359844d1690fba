// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

//go:build unix

package deploy

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/wherry-dev/wherry/internal/expect"
)

// The calls of kubectl with which the command inspects and deletes a namespace.
const (
	getServer     = "config view --minify *"
	getAvailable  = "api-versions"
	getRegistered = "get --raw=/apis"
	getResources  = "api-resources --namespaced --verbs=list,delete --no-headers"

	// getContents names all of resourceTable, except for Kubernetes' own events.
	getContents = "get configmaps.v1.,endpoints.v1.,persistentvolumeclaims.v1.,pods.v1.,secrets.v1.,serviceaccounts.v1.," +
		"deployments.v1.apps,replicasets.v1.apps,leases.v1.coordination.k8s.io,events.v1.example.com,secrets.v1.example.com" +
		" --namespace team --output=json"

	deleteNamespace = "delete namespace team --ignore-not-found --timeout=5m"
)

const resourceTable = `configmaps cm      v1                      true  ConfigMap
endpoints               ep      v1                      true  Endpoints
events                  ev      v1                      true  Event
persistentvolumeclaims  pvc     v1                      true  PersistentVolumeClaim
pods                    po      v1                      true  Pod
secrets                         v1                      true  Secret
serviceaccounts         sa      v1                      true  ServiceAccount
deployments             deploy  apps/v1                 true  Deployment
replicasets             rs      apps/v1                 true  ReplicaSet
leases                          coordination.k8s.io/v1  true  Lease
events                  ev      events.k8s.io/v1        true  Event
events                          example.com/v1          true  Event
secrets                         example.com/v1          true  Secret
`

const (
	emptyList = `{"apiVersion": "v1", "kind": "List", "items": []}`
	onlyApps  = `{"groups": [{"versions": [{"groupVersion": "apps/v1"}]}]}`
	allGroups = `{"groups": [{"versions": [{"groupVersion": "apps/v1"}]}, {"versions": [{"groupVersion": "example.com/v1"}]}]}`
)

var shopManifests = namespaceWith() + `---
{apiVersion: v1, kind: Service, metadata: {namespace: team, name: metrics}}
---
{apiVersion: v1, kind: Service, metadata: {namespace: other, name: elsewhere}}
---
{apiVersion: cert-manager.io/v1, kind: Certificate, metadata: {namespace: team, name: serving}, spec: {secretName: tls}}
`

// clusterWith returns a healthy cluster, in which the project has created a namespace that now
// contains the items.
func clusterWith(t *testing.T, items ...string) fakeKubectl {
	t.Helper()
	return fakeKubectl{
		getNamespace:  {stdout: toJSON(t, namespaceWith(createdByShop))},
		getServer:     {stdout: "https://127.0.0.1:6443"},
		getAvailable:  {stdout: "apps/v1\nexample.com/v1\nv1\n"},
		getRegistered: {stdout: allGroups},
		getResources:  {stdout: resourceTable},
		getContents:   {stdout: toJSON(t, "{apiVersion: v1, kind: List, items: ["+strings.Join(items, ",")+"]}")},
	}
}

// item returns an object in the namespace as YAML. Its UID is its name.
func item(apiVersion, kind, name string, owners ...string) string {
	return fmt.Sprintf("{apiVersion: %s, kind: %s, metadata: {namespace: team, name: %s, uid: %s, ownerReferences: [%s]}}",
		apiVersion, kind, name, name, strings.Join(owners, ","))
}

// ownedBy returns an owner reference for item.
func ownedBy(apiVersion, kind, name string) string {
	return fmt.Sprintf("{apiVersion: %s, kind: %s, name: %s, uid: %s}", apiVersion, kind, name, name)
}

// wantKept checks that the command has succeeded without a write, and has told the user why.
func wantKept(t *testing.T, got result, reason string) {
	t.Helper()
	expect.Equal(t, "writes", got.writes, "")
	expect.Contains(t, "output", got.output, reason)
	expect.ErrorIs(t, "delete", got.err, nil)
}

// The project's own namespace is deleted if it has only what Kubernetes and the operator leave.
func TestDeleteRemovesAnUnusedNamespace(t *testing.T) {
	tests := map[string][]string{
		"empty":                  nil,
		"default ServiceAccount": {item("v1", "ServiceAccount", "default")},
		"cluster's CA":           {item("v1", "ConfigMap", "kube-root-ca.crt")},
		"leader's Lease":         {item("coordination.k8s.io/v1", "Lease", "shop-leader")},
		"shard's Lease":          {item("coordination.k8s.io/v1", "Lease", "shop-leader.3")},
		"webhook certificate":    {item("v1", "Secret", "shop-webhook-cert")},
		"cert-manager's Secret":  {item("v1", "Secret", "tls")},
		"Service's Endpoints":    {item("v1", "Endpoints", "metrics")},
		"descendants of a deleted Deployment": {
			item("v1", "Pod", "manager-1-a", ownedBy("apps/v1", "ReplicaSet", "manager-1")),
			item("apps/v1", "ReplicaSet", "manager-1", ownedBy("apps/v1", "Deployment", "manager")),
		},
	}
	for name, items := range tests {
		t.Run(name, func(t *testing.T) {
			got := clusterWith(t, items...).run(t, "delete", shopManifests)

			expect.Equal(t, "writes", got.writes, deleteNamespace)
			expect.ErrorIs(t, "delete", got.err, nil)
		})
	}
}

// Even an empty namespace stays, unless the annotation in the cluster names this project.
func TestDeleteKeepsANeighboursNamespace(t *testing.T) {
	tests := map[string]struct{ stored, manifest string }{
		"no annotation":                   {},
		"another project":                 {stored: "annotations: {wherry.dev/created-by: blog}"},
		"a project with a longer name":    {stored: "annotations: {wherry.dev/created-by: shop-2}"},
		"a label for the annotation":      {stored: "labels: {wherry.dev/created-by: shop}"},
		"annotation only in the manifest": {manifest: createdByShop},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			cluster := clusterWith(t)
			cluster[getNamespace] = response{stdout: toJSON(t, namespaceWith(tc.stored))}

			got := cluster.run(t, "delete", namespaceWith(tc.manifest))

			wantKept(t, got, "it does not have the annotation wherry.dev/created-by=shop")
			expect.Contains(t, "advice", got.output, "sh ./kubectl delete namespace team")
		})
	}
}

// One object of somebody else keeps the namespace, however much it resembles a leftover.
func TestDeleteKeepsANeighboursObject(t *testing.T) {
	leftover := item("v1", "ServiceAccount", "default")
	liveOwner := ownedBy("v1", "ServiceAccount", "default")
	deletedOwner := ownedBy("apps/v1", "Deployment", "manager")
	tests := map[string]string{
		"claim":                                item("v1", "PersistentVolumeClaim", "data"),
		"ServiceAccount":                       item("v1", "ServiceAccount", "blog"),
		"ConfigMap":                            item("v1", "ConfigMap", "default"),
		"another project's Lease":              item("coordination.k8s.io/v1", "Lease", "blog-leader"),
		"Lease with a longer name":             item("coordination.k8s.io/v1", "Lease", "shop-leaderboard"),
		"another project's certificate":        item("v1", "Secret", "blog-webhook-cert"),
		"Secret named like the Certificate":    item("v1", "Secret", "serving"),
		"Endpoints named like the Certificate": item("v1", "Endpoints", "serving"),
		"Endpoints of a Service elsewhere":     item("v1", "Endpoints", "elsewhere"),
		"custom kind named Secret":             item("example.com/v1", "Secret", "tls"),
		"custom kind named Event":              item("example.com/v1", "Event", "concert"),
		"owner exists":                         item("v1", "Secret", "token", liveOwner),
		"one of two owners exists":             item("v1", "Secret", "token", deletedOwner, liveOwner),
		"owner is cluster-scoped":              item("v1", "Pod", "static", ownedBy("v1", "Node", "worker")),
		"owner's group was not listed":         item("v1", "Pod", "web", ownedBy("example.org/v1", "Deployment", "blog")),
	}
	for name, neighbour := range tests {
		t.Run(name, func(t *testing.T) {
			got := clusterWith(t, leftover, neighbour).run(t, "delete", shopManifests)

			wantKept(t, got, "because it contains ")
		})
	}
}

// The message names at most five of the objects that keep a namespace.
func TestDeleteNamesWhatItHasFound(t *testing.T) {
	pods := slices.Repeat([]string{item("v1", "Pod", "a")}, 7)

	got := clusterWith(t, pods...).run(t, "delete", shopManifests)

	wantKept(t, got, "it contains Pod/a, Pod/a, Pod/a, Pod/a, Pod/a and 2 more.")
}

// A namespace that only seems empty, because a read has failed or is incomplete, stays.
func TestDeleteKeepsWhatItCannotInspect(t *testing.T) {
	// When only some requests fail, kubectl still prints the results of the others.
	partly := func(stdout, stderr string) response { return response{stdout: stdout, stderr: stderr, exitCode: 1} }
	tests := map[string]struct {
		call       string
		response   response
		wantReason string
	}{
		"Namespace is forbidden": {getNamespace, forbidden, "it cannot be read (kubectl get: Error from server (Forbidden)"},
		"Namespace is cut off":   {getNamespace, response{stdout: `{"kind":`}, "it cannot be read"},

		"versions are forbidden": {getAvailable, forbidden, "kubectl api-versions: Error from server"},
		"an API is down":         {getAvailable, response{stdout: "apps/v1\nexample.com/v1beta1\n"}, "example.com/v1 is unavailable"},
		"groups are forbidden":   {getRegistered, forbidden, "kubectl get: Error from server"},
		"groups are a web page":  {getRegistered, response{stdout: "<html>"}, "did not return a list of API groups"},
		"groups are missing":     {getRegistered, response{stdout: "{}"}, "did not return a list of API groups"},

		"some kinds are missing":   {getResources, partly(resourceTable, "Welcome\nerror: stale\n"), "api-resources: error: stale)"},
		"kinds are cut off":        {getResources, response{stdout: resourceTable + "jobs"}, "unexpected row"},
		"kinds have other columns": {getResources, response{stdout: "pods po v1 true Pod list\n"}, "unexpected row"},

		"one kind is forbidden":   {getContents, partly(emptyList, "Welcome\n"+forbidden.stderr), "get: Error from server"},
		"failure after a warning": {getContents, partly(emptyList, "Warning: deprecated\ntimeout\n"), "get: timeout)"},
		"silent failure":          {getContents, partly(emptyList, ""), "exit status 1"},
		"list is cut off":         {getContents, response{stdout: `{"kind": "List", "items": [`}, "cannot be listed"},
		"no list":                 {getContents, response{}, "cannot be listed"},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			cluster := clusterWith(t)
			cluster[tc.call] = tc.response

			got := cluster.run(t, "delete", shopManifests)

			wantKept(t, got, tc.wantReason)
		})
	}
}

// If the server's URL has a path, an unavailable API of that very cluster keeps the namespace.
func TestDeleteAsksTheClusterBehindAProxy(t *testing.T) {
	const getBelowPath = "get --raw=/clusters/a/apis"
	tests := map[string]fakeKubectl{
		"the root is another cluster":  {getBelowPath: {stdout: allGroups}, getRegistered: {stdout: onlyApps}},
		"kubectl adds the path itself": {getBelowPath: {exitCode: 1}, getRegistered: {stdout: allGroups}},
	}
	for name, proxy := range tests {
		t.Run(name, func(t *testing.T) {
			cluster := clusterWith(t)
			cluster[getServer] = response{stdout: "https://127.0.0.1/clusters/a/"}
			cluster[getAvailable] = response{stdout: "apps/v1\nv1\n"}
			maps.Copy(cluster, proxy)

			got := cluster.run(t, "delete", shopManifests)

			wantKept(t, got, "example.com/v1 is unavailable")
		})
	}
}

// A second run deletes nothing, because somebody else could create the namespace at any moment.
func TestDeleteAgainWritesNothing(t *testing.T) {
	terminating := toJSON(t, namespaceWith(createdByShop, "deletionTimestamp: '2026-01-01T00:00:00Z'"))
	tests := map[string]struct{ stored, wantOutput string }{
		"gone":        {},
		"terminating": {stored: terminating, wantOutput: "The namespace team is already being deleted."},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			cluster := fakeKubectl{getNamespace: {stdout: tc.stored}}

			got := cluster.run(t, "delete", shopManifests)

			expect.Equal(t, "result", got, result{output: tc.wantOutput})
		})
	}
}

// A deletion that the server rejects must fail make undeploy.
func TestRejectedDeleteFails(t *testing.T) {
	cluster := clusterWith(t)
	cluster[deleteNamespace] = forbidden

	got := cluster.run(t, "delete", shopManifests)

	expect.Contains(t, "error", fmt.Sprint(got.err), "delete the namespace team: kubectl delete")
	expect.Contains(t, "output", got.output, "no access")
}

// Unlike other reasons for a failed read, an interrupt does not end in a success.
func TestInterruptedDeleteFails(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()

	err := installation{kubectl: newKubectl([]string{"false"})}.delete(ctx, &object{})

	expect.ErrorIs(t, "delete", err, context.Canceled)
}
