// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package missing

import (
	"strings"
	"testing"
	"testing/fstest"

	"github.com/wherry-dev/wherry/internal/expect"
)

// sampleProject has three RBAC markers, but its generated role.yaml is stale and grants only
// Secrets. It defines the resource "as" in the group a.io. Its vendored code must be ignored.
var sampleProject = read(fstest.MapFS{
	"cmd/main.go": {Data: []byte(`package main
import (
	core "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
)
func init() {
	// utilruntime.Must(core.AddToScheme(scheme))
	utilruntime.Must(networkingv1.AddToScheme(scheme))
}
// +kubebuilder:rbac:groups=core,resources=secrets;services,verbs=get;list;watch
//+kubebuilder:rbac:groups={apps,batch},resources=*,verbs=patch,namespace=system
// +kubebuilder:rbac:urls=/debug/*,verbs=get
var children keep.Children
`)},
	"vendor/a/a.go":                 {Data: []byte("// +kubebuilder:rbac:groups=*,resources=*,verbs=*\nCreateOrUpdate(")},
	"config/crd/bases/a.io_as.yaml": {Data: []byte("kind: CustomResourceDefinition")},
	"config/rbac/role.yaml": {Data: []byte(`---
kind: ClusterRole
rules: [{apiGroups: [''], resources: [secrets], verbs: [get, list, watch]}]`)},
})

// linesToPaste returns the indented lines of the advice, without the prefix that all markers have.
func linesToPaste(l List) string {
	var lines []string
	for line := range strings.SplitSeq(l.String(), "\n") {
		if text, ok := strings.CutPrefix(line, "\t"); ok {
			lines = append(lines, strings.TrimPrefix(text, "// +kubebuilder:rbac:"))
		}
	}
	return strings.Join(lines, "\n")
}

// The advised markers allow the forbidden requests, and those that are likely to follow them.
func TestMarkers(t *testing.T) {
	const webhooks = "validatingwebhookconfigurations"
	tests := map[string]struct {
		forbidden []Permission
		want      string
	}{
		"verbs of one resource share a marker": {
			forbidden: []Permission{
				{Verb: "delete", Resource: "pods", Namespace: "a", Name: "a"},
				{Verb: "watch", Resource: "pods"},
				{Verb: "get", Resource: "pods", Namespace: OwnNamespace},
			},
			want: `groups="",resources=pods,verbs=get;list;watch;delete`,
		},
		"plain create": {
			forbidden: []Permission{{Verb: "create", Resource: "pods", Namespace: "a"}},
			want:      `groups="",resources=pods,verbs=create`,
		},
		"create with a name comes from applying a child": {
			forbidden: []Permission{{Verb: "create", Resource: "pods", Namespace: "a", Name: "applied"}},
			want:      `groups="",resources=pods,verbs=create;patch;delete`,
		},
		"create of a subresource": {
			forbidden: []Permission{{Verb: "create", Resource: "pods/eviction", Namespace: "a", Name: "a"}},
			want:      `groups="",resources=pods/eviction,verbs=create`,
		},
		"repeated events are patched": {
			forbidden: []Permission{{Verb: "create", Resource: "events", Namespace: "a"}},
			want:      `groups="",resources=events,verbs=create;patch`,
		},
		"patch already has a marker in the operator's namespace": {
			forbidden: []Permission{
				{Verb: "create", Group: "batch", Resource: "jobs", Namespace: OwnNamespace, Name: "a"},
			},
			want: "groups=batch,resources=jobs,namespace=system,verbs=create;delete",
		},
		"status of a built-in resource": {
			forbidden: []Permission{{Verb: "patch", Group: "batch", Resource: "jobs/status", Namespace: "a"}},
			want:      "groups=batch,resources=jobs/status,verbs=patch",
		},
		"status of the project's resource": {
			forbidden: []Permission{{Verb: "update", Group: "a.io", Resource: "as/status"}},
			want: "groups=a.io,resources=as/finalizers,verbs=update\n" +
				"groups=a.io,resources=as/status,verbs=update",
		},
		"URL": {
			forbidden: []Permission{{Verb: "get", URL: "/metrics"}},
			want:      "urls=/metrics,verbs=get",
		},
		"the operator's webhook configuration": {
			forbidden: []Permission{{Verb: "get", Group: "g", Resource: webhooks, Name: "own"}},
			want:      "groups=g,resources=" + webhooks + ",resourceNames=own,verbs=get;watch;patch",
		},
		"another webhook configuration": {
			forbidden: []Permission{{Verb: "get", Group: "g", Resource: webhooks, Name: "other"}},
			want:      "groups=g,resources=" + webhooks + ",verbs=get",
		},
	}
	install := Install{HasClusterRole: true, Trusting: []string{"own"}}
	for name, tc := range tests {
		advice := sampleProject.Permissions(tc.forbidden, install)
		expect.Equal(t, name, linesToPaste(advice), tc.want)
	}
}

// Where another marker would not help, the advice names the real cause.
func TestAdviceInsteadOfAMarkerThatExists(t *testing.T) {
	tests := map[string]struct {
		forbidden            Permission
		noClusterRole        bool
		wantAdvice, wantLine string
	}{
		"marker is not in role.yaml": {
			forbidden:  Permission{Verb: "list", Resource: "services"},
			wantAdvice: "Run make generate", wantLine: "services in the whole cluster: list",
		},
		"wildcard marker is not in role.yaml": {
			forbidden:  Permission{Verb: "patch", Group: "batch", Resource: "jobs", Namespace: OwnNamespace},
			wantAdvice: "Run make generate", wantLine: "jobs.batch in the operator's namespace: patch",
		},
		"URL marker is not in role.yaml": {
			forbidden:  Permission{Verb: "get", URL: "/debug/a"},
			wantAdvice: "Run make generate", wantLine: "/debug/a: get",
		},
		"role.yaml has the permission": {
			forbidden:  Permission{Verb: "list", Resource: "secrets"},
			wantAdvice: "Check the roles and bindings", wantLine: "secrets in the whole cluster: list",
		},
		"cluster-wide request with a marker": {
			forbidden: Permission{Verb: "list", Resource: "secrets"}, noClusterRole: true,
			wantAdvice: "no ClusterRole", wantLine: "secrets in the whole cluster: list",
		},
		"cluster-wide request without a marker": {
			forbidden: Permission{Verb: "get", Resource: "nodes"}, noClusterRole: true,
			wantAdvice: "no ClusterRole", wantLine: "nodes in the whole cluster: get",
		},
		"namespaced request with a marker": {
			forbidden: Permission{Verb: "get", Resource: "secrets", Namespace: "a"}, noClusterRole: true,
			wantAdvice: "Check the roles and bindings", wantLine: "secrets in the namespace a: get",
		},
		"namespaced request without a marker": {
			forbidden: Permission{Verb: "get", Resource: "pods", Namespace: "a"}, noClusterRole: true,
			wantAdvice: "Add these markers", wantLine: `groups="",resources=pods,verbs=get`,
		},
	}
	for name, tc := range tests {
		install := Install{HasClusterRole: !tc.noClusterRole}

		advice := sampleProject.Permissions([]Permission{tc.forbidden}, install)

		expect.Contains(t, name, advice.String(), tc.wantAdvice)
		expect.Equal(t, name, linesToPaste(advice), tc.wantLine)
	}
}

// The advice for API packages that the scheme lacks has their imports, under unique names.
func TestGroups(t *testing.T) {
	var groups []Group
	for _, path := range []string{
		"k8s.io/api/core/v1",                        // Already imported, but its call is commented out.
		"istio.io/client-go/pkg/apis/networking/v1", // cmd/main.go uses the name networkingv1.
		"sigs.k8s.io/gateway-api/apis/v1",
		"k8s.io/api/batch/v1",
		"a.io/batch/v1", // The previous package takes the name batchv1.
	} {
		group, isMissing := sampleProject.Group(path, "AddToScheme", groups)
		expect.Equal(t, path+" is missing", isMissing, true)
		groups = append(groups, group)
	}

	const want = `aiobatchv1 "a.io/batch/v1"
batchv1 "k8s.io/api/batch/v1"
clientgonetworkingv1 "istio.io/client-go/pkg/apis/networking/v1"
gatewayapiv1 "sigs.k8s.io/gateway-api/apis/v1"
utilruntime.Must(aiobatchv1.AddToScheme(scheme))
utilruntime.Must(batchv1.AddToScheme(scheme))
utilruntime.Must(clientgonetworkingv1.AddToScheme(scheme))
utilruntime.Must(core.AddToScheme(scheme))
utilruntime.Must(gatewayapiv1.AddToScheme(scheme))`
	expect.Equal(t, "advice", linesToPaste(Groups(groups)), want)

	_, isMissing := sampleProject.Group("k8s.io/api/networking/v1", "AddToScheme", nil)
	expect.Equal(t, "a package that cmd/main.go registers is missing", isMissing, false)
}

// API types are also found in api/GROUP/VERSION.
func TestCRDsLackAFieldOfAFurtherGroup(t *testing.T) {
	project := read(fstest.MapFS{"api/auth/v1/user_types.go": {Data: []byte(`json:"email"`)}})

	expect.Equal(t, "CRDsLack of a field of the type", project.CRDsLack("email"), true)
	expect.Equal(t, "CRDsLack of an unknown field", project.CRDsLack("other"), false)
}

// Markers in a nested Go module count only if that module is in the directory api.
func TestMarkersInNestedModules(t *testing.T) {
	markersByModule := map[string]int{"third_party/wherry": 0, "apiary": 0, "api": 1, "api/v1": 1}
	for dir, want := range markersByModule {
		project := read(fstest.MapFS{
			dir + "/go.mod": {Data: []byte("module a")},
			dir + "/b/c.go": {Data: []byte("// +kubebuilder:rbac:groups=apps,resources=replicasets,verbs=get")},
		})
		expect.Equal(t, "markers found in "+dir, len(project.markers), want)
	}
}

// An operator that updates its own resource may have meant Status().Update, so it gets a note.
func TestNoteThatUpdateDoesNotWriteTheStatus(t *testing.T) {
	example := Read("../../../../examples/operator")
	for _, tc := range []struct {
		project               *Project
		verb, group, resource string
		wantNote              bool
	}{
		{project: example, verb: "update", group: "web.example.com", resource: "websites", wantNote: true},
		{project: example, verb: "patch", group: "web.example.com", resource: "websites", wantNote: true},
		{project: example, verb: "delete", group: "web.example.com", resource: "websites"},
		{project: example, verb: "update", group: "web.example.com", resource: "websites/status"},
		{project: example, verb: "update", group: "apps", resource: "deployments"},
		{project: sampleProject, verb: "update", group: "a.io", resource: "as"}, // no status subresource
	} {
		forbidden := []Permission{{Verb: tc.verb, Group: tc.group, Resource: tc.resource}}

		advice := tc.project.Permissions(forbidden, Install{HasClusterRole: true})

		wantMarker := "groups=" + tc.group + ",resources=" + tc.resource + ",verbs=" + tc.verb
		expect.Equal(t, "marker", linesToPaste(advice), wantMarker)
		hasNote := strings.Contains(advice.String(), "do not write the status")
		expect.Equal(t, "note for "+wantMarker, hasNote, tc.wantNote)
	}
}
