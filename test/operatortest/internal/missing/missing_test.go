// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package missing

import (
	"strings"
	"testing"
	"testing/fstest"
)

var project = read(fstest.MapFS{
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
	"config/rbac/role.yaml":         {Data: []byte("---\nkind: ClusterRole\nrules: [{apiGroups: [''], resources: [secrets], verbs: [get, list, watch]}]")},
})

// pasted returns the lines of a list without the headings and the common start of markers.
func pasted(l List) string {
	var lines []string
	for line := range strings.SplitSeq(l.String(), "\n") {
		if text, ok := strings.CutPrefix(line, "\t"); ok {
			lines = append(lines, strings.TrimPrefix(text, "// +kubebuilder:rbac:"))
		}
	}
	return strings.Join(lines, "\n")
}

func TestMarkers(t *testing.T) {
	const hooks = "validatingwebhookconfigurations"
	for want, refused := range map[string][]Permission{
		`groups="",resources=pods,verbs=get;list;watch;delete`: {
			{Verb: "delete", Resource: "pods", Namespace: "a", Name: "a"}, {Verb: "watch", Resource: "pods"}, {Verb: "get", Resource: "pods", Namespace: OwnNamespace},
		},
		`groups="",resources=pods,verbs=create`:                            {{Verb: "create", Resource: "pods", Namespace: "a"}},
		`groups="",resources=pods,verbs=create;patch;delete`:               {{Verb: "create", Resource: "pods", Namespace: "a", Name: "applied"}},
		`groups="",resources=pods/eviction,verbs=create`:                   {{Verb: "create", Resource: "pods/eviction", Namespace: "a", Name: "a"}},
		`groups="",resources=events,verbs=create;patch`:                    {{Verb: "create", Resource: "events", Namespace: "a"}},
		`groups=batch,resources=jobs,namespace=system,verbs=create;delete`: {{Verb: "create", Group: "batch", Resource: "jobs", Namespace: OwnNamespace, Name: "a"}},
		`groups=batch,resources=jobs/status,verbs=patch`:                   {{Verb: "patch", Group: "batch", Resource: "jobs/status", Namespace: "a"}},
		`urls=/metrics,verbs=get`:                                          {{Verb: "get", URL: "/metrics"}},

		"groups=a.io,resources=as/finalizers,verbs=update\ngroups=a.io,resources=as/status,verbs=update": {{Verb: "update", Group: "a.io", Resource: "as/status"}},

		"groups=g,resources=" + hooks + ",resourceNames=own,verbs=get;watch;patch": {{Verb: "get", Group: "g", Resource: hooks, Name: "own"}},
		"groups=g,resources=" + hooks + ",verbs=get":                               {{Verb: "get", Group: "g", Resource: hooks, Name: "other"}},
	} {
		if got := pasted(project.Permissions(refused, Install{HasClusterRole: true, Trusting: []string{"own"}})); got != want {
			t.Errorf("%+v: got\n%s\nwant\n%s", refused, got, want)
		}
	}
}

func TestAdviceInsteadOfAMarkerThatExists(t *testing.T) {
	for _, c := range []struct {
		request      Permission
		clusterRole  bool
		advice, line string
	}{
		{Permission{Verb: "list", Resource: "services"}, true, "Run make generate", "services in the whole cluster: list"},
		{Permission{Verb: "patch", Group: "batch", Resource: "jobs", Namespace: OwnNamespace}, true, "Run make generate", "jobs.batch in the operator's namespace: patch"},
		{Permission{Verb: "get", URL: "/debug/a"}, true, "Run make generate", "/debug/a: get"},
		{Permission{Verb: "list", Resource: "secrets"}, true, "Check the roles and bindings", "secrets in the whole cluster: list"},
		{Permission{Verb: "list", Resource: "secrets"}, false, "no ClusterRole", "secrets in the whole cluster: list"},
		{Permission{Verb: "get", Resource: "nodes"}, false, "no ClusterRole", "nodes in the whole cluster: get"},
		{Permission{Verb: "get", Resource: "secrets", Namespace: "a"}, false, "Check the roles and bindings", "secrets in the namespace a: get"},
		{Permission{Verb: "get", Resource: "pods", Namespace: "a"}, false, "Add these markers", `groups="",resources=pods,verbs=get`},
	} {
		if got := project.Permissions([]Permission{c.request}, Install{HasClusterRole: c.clusterRole}); !strings.Contains(got.String(), c.advice) || pasted(got) != c.line {
			t.Errorf("%+v: got\n%s", c, got)
		}
	}
}

func TestGroups(t *testing.T) {
	var groups []Group
	for _, path := range []string{"k8s.io/api/core/v1", "istio.io/client-go/pkg/apis/networking/v1", "sigs.k8s.io/gateway-api/apis/v1", "k8s.io/api/batch/v1", "a.io/batch/v1"} {
		g, isNew := project.Group(path, "AddToScheme", groups)
		if !isNew {
			t.Errorf("%s counts as added", path)
		}
		groups = append(groups, g)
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
	if got := pasted(Groups(groups)); got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
	if _, isNew := project.Group("k8s.io/api/networking/v1", "AddToScheme", nil); isNew {
		t.Error("a line of cmd/main.go is advised again")
	}
}

func TestCRDsLackAFieldOfAFurtherGroup(t *testing.T) {
	p := read(fstest.MapFS{"api/auth/v1/user_types.go": {Data: []byte(`json:"email"`)}})
	if !p.CRDsLack("email") || p.CRDsLack("other") {
		t.Errorf("got %t for a field of the type, and %t for another", p.CRDsLack("email"), p.CRDsLack("other"))
	}
}

func TestMarkersInNestedModules(t *testing.T) {
	for dir, want := range map[string]int{"third_party/wherry": 0, "apiary": 0, "api": 1, "api/v1": 1} {
		p := read(fstest.MapFS{
			dir + "/go.mod": {Data: []byte("module a")},
			dir + "/b/c.go": {Data: []byte("// +kubebuilder:rbac:groups=apps,resources=replicasets,verbs=get")},
		})
		if len(p.markers) != want {
			t.Errorf("%s: got %d markers, want %d", dir, len(p.markers), want)
		}
	}
}

func TestNoteThatUpdateDoesNotWriteTheStatus(t *testing.T) {
	example := Read("../../../../examples/operator")
	for _, c := range []struct {
		project               *Project
		verb, group, resource string
		want                  bool
	}{
		{example, "update", "web.example.com", "websites", true},
		{example, "patch", "web.example.com", "websites", true},
		{example, "delete", "web.example.com", "websites", false},
		{example, "update", "web.example.com", "websites/status", false},
		{example, "update", "apps", "deployments", false},
		{project, "update", "a.io", "as", false}, // has no status subresource
	} {
		list := c.project.Permissions([]Permission{{Verb: c.verb, Group: c.group, Resource: c.resource}}, Install{HasClusterRole: true})
		if got := strings.Contains(list.String(), "do not write the status"); got != c.want {
			t.Errorf("%s %s: has the note: %t, want %t:\n%s", c.verb, c.resource, got, c.want, list)
		}
		if got, want := pasted(list), "groups="+c.group+",resources="+c.resource+",verbs="+c.verb; got != want {
			t.Errorf("%s %s: the lines to paste are %q, want %q", c.verb, c.resource, got, want)
		}
	}
}
