// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package desired_test

import (
	"fmt"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/controller/keep/internal/desired"
	"github.com/wherry-dev/wherry/controller/keep/internal/keeptest"
	"github.com/wherry-dev/wherry/controller/keep/internal/ownership"
	"github.com/wherry-dev/wherry/internal/expect"
)

// ourManager is the field manager that applies the children in these tests.
const ourManager = "us"

// bodyCase describes the apply request for an existing child. Objects are written as JSON without
// the outer braces, and have only the fields that matter, so they need not be valid for their kind.
type bodyCase struct {
	kind    string   // Kind.group
	initial []string // the paths that have the rule Initial
	given   string   // the child that the reconciler passes
	stored  string   // the object on the server
	want    string   // the request body, without apiVersion, kind and metadata
}

// TestUpdateBody checks how a desired child is turned into the body of a server-side apply.
func TestUpdateBody(t *testing.T) {
	for group, cases := range map[string]map[string]bodyCase{
		"omitted":     omittedFieldCases,
		"normalized":  normalizedFieldCases,
		"policyTypes": policyTypesCases,
		"Initial":     initialFieldCases,
	} {
		for name, tc := range cases {
			t.Run(group+"/"+name, func(t *testing.T) { checkUpdateBody(t, tc) })
		}
	}
}

func checkUpdateBody(t *testing.T, tc bodyCase) {
	const storedVersion = "7"
	kind := schema.ParseGroupKind(tc.kind)
	owner := ownership.NewOwner(&metav1.ObjectMeta{Name: "blog"}, schema.GroupVersionKind{Kind: "Site"}, ourManager, false)
	manifest, err := desired.NewManifest(keeptest.FromJSONFields(t, tc.given), kind.WithVersion("v1"),
		owner.Child(ownership.ID{Kind: kind}), desired.Rules{Initial: tc.initial}, nil)
	keeptest.Must(t, err)
	original := manifest.DeepCopy()
	stored := keeptest.FromJSONFields(t, tc.stored)
	stored.SetResourceVersion(storedVersion)

	body, err := manifest.UpdateBody(stored, ourManager, false)

	keeptest.Must(t, err)
	expect.Equal(t, "manifest after the call", manifest.Object, original.Object)

	// Initial copies stored values, so the apply must fail if they have changed meanwhile.
	hasVersion := body.GetResourceVersion() == storedVersion
	expect.Equal(t, "body has the resourceVersion", hasVersion, len(tc.initial) > 0)

	for _, name := range []string{"apiVersion", "kind", "metadata"} {
		delete(body.Object, name)
	}
	expect.Equal(t, "body", body, keeptest.FromJSONFields(t, tc.want))
}

// The body omits fields that others fill in, and empty values that would change nothing.
var omittedFieldCases = map[string]bodyCase{
	"status and nulls": {kind: "Pod", given: `"status":{"a":1},"spec":{"a":null}`, want: `"spec":{}`},
	"the TTL of a Job": {kind: "Job.batch", given: `"spec":{"ttlSecondsAfterFinished":1}`, want: `"spec":{}`},
	"empty strings that others fill in, except in data": {
		kind: "Pod",
		given: `"a":[{"protocol":"","volumeName":""},{"caBundle":"","protocol":"UDP","b":""}],
			"data":{"protocol":""}`,
		want: `"a":[{},{"protocol":"UDP","b":""}],"data":{"protocol":""}`,
	},
	"nothing in a custom kind": {
		kind:  "Site.example.com",
		given: `"protocol":"","a":[],"ports":[1,1]`,
		want:  `"protocol":"","a":[],"ports":[1,1]`,
	},
	"the empty rules of an aggregated ClusterRole": {
		kind:   "ClusterRole.rbac.authorization.k8s.io",
		given:  `"aggregationRule":{},"rules":[]`,
		stored: `"rules":[{}]`,
		want:   `"aggregationRule":{}`,
	},
	"not the explicit rules of an aggregated ClusterRole": {
		kind:  "ClusterRole.rbac.authorization.k8s.io",
		given: `"aggregationRule":{},"rules":[{}]`,
		want:  `"aggregationRule":{},"rules":[{}]`,
	},
	"not the empty rules of a Role": {
		kind:   "Role.rbac.authorization.k8s.io",
		given:  `"rules":[]`,
		stored: `"rules":[{}]`,
		want:   `"rules":[]`,
	},
	"empty values, unless they clear a stored value or have a meaning": {
		kind:   "Pod",
		given:  `"a":[],"b":[],"limits":{},"emptyDir":{}`,
		stored: `"b":[1]`,
		want:   `"b":[],"emptyDir":{}`,
	},
	"empty values in list items, which are matched by name": {
		kind:   "Pod",
		given:  `"c":[{"name":"a","args":[]},{"name":"b","args":[]},{"args":[]}]`,
		stored: `"c":[{"args":[1]},{"name":"a","args":[1]}]`,
		want:   `"c":[{"name":"a","args":[]},{"name":"b"},{}]`,
	},
}

// The body has fields in their stored form, and avoids the duplicates that an apply rejects.
var normalizedFieldCases = map[string]bodyCase{
	"stringData is encoded into data": {
		kind:  "Secret",
		given: `"stringData":{"a":"1","b":"2"},"data":{"b":""}`,
		want:  `"data":{"a":"MQ==","b":"Mg=="}`,
	},
	"malformed stringData stays": {kind: "Secret", given: `"stringData":"a"`, want: `"stringData":"a"`},
	"serviceAccount alone stays": {
		kind:  "Pod",
		given: `"serviceAccount":"a","containers":[{}]`,
		want:  `"serviceAccount":"a","containers":[{}]`,
	},
	"serviceAccountName is copied to its alias, only in a pod spec": {
		kind:  "Pod",
		given: `"serviceAccountName":"a","spec":{"serviceAccountName":"b","containers":[{}]}`,
		want: `"serviceAccountName":"a",
			"spec":{"serviceAccountName":"b","serviceAccount":"b","containers":[{}]}`,
	},
	"duplicates are removed, but not from args": {
		kind:  "Pod",
		given: `"ports":[1,2,2],"secrets":[1,1],"imagePullSecrets":[1,1],"args":[1,1]`,
		want:  `"ports":[1,2],"secrets":[1],"imagePullSecrets":[1],"args":[1,1]`,
	},
	"an overridden variable is removed, unless another refers to it": {
		kind:  "Pod",
		given: `"env":[{"name":"A"},{"name":"B"},{"name":"A","value":"$(B)"},{"name":"B"}]`,
		want:  `"env":[{"name":"B"},{"name":"A","value":"$(B)"},{"name":"B"}]`,
	},
	"host aliases are merged by IP": {
		kind:  "Pod",
		given: `"hostAliases":[{"ip":"1"},{"ip":"2","hostnames":["a"]},{"ip":"2","hostnames":["b","c"]}]`,
		want:  `"hostAliases":[{"ip":"1"},{"ip":"2","hostnames":["a","b","c"]}]`,
	},
}

const networkPolicy = "NetworkPolicy.networking.k8s.io"

// The server defaults policyTypes only while it is unset, so the body keeps it in step with the
// rules.
var policyTypesCases = map[string]bodyCase{
	"no spec":  {kind: networkPolicy, given: "", want: ""},
	"no rules": {kind: networkPolicy, given: `"spec":{}`, want: `"spec":{"policyTypes":["Ingress"]}`},
	"egress rules": {
		kind:  networkPolicy,
		given: `"spec":{"egress":[{}]}`,
		want:  `"spec":{"egress":[{}],"policyTypes":["Ingress","Egress"]}`,
	},
	"explicit types stay": {
		kind:  networkPolicy,
		given: `"spec":{"policyTypes":["Egress"]}`,
		want:  `"spec":{"policyTypes":["Egress"]}`,
	},
	"empty types are filled in": {
		kind:  networkPolicy,
		given: `"spec":{"policyTypes":[]}`,
		want:  `"spec":{"policyTypes":["Ingress"]}`,
	},
	"malformed types stay": {
		kind:  networkPolicy,
		given: `"spec":{"policyTypes":"Egress"}`,
		want:  `"spec":{"policyTypes":"Egress"}`,
	},
	"types that another manager has set are left to it": {
		kind:   networkPolicy,
		given:  `"spec":{}`,
		stored: `"spec":{},` + specFieldManagedBy("policyTypes", "kubectl", "Update"),
		want:   `"spec":{}`,
	},
}

// An Initial field keeps its stored value. The body repeats that value, or omits the field if it
// belongs to an entry of managedFields other than our own apply.
var initialFieldCases = map[string]bodyCase{
	"stored keys stay, and a new key is added": {
		kind:    "Secret",
		initial: []string{"data.new", "stringData.tls.key", "data.a"},
		given:   `"stringData":{"tls.key":"1"},"data":{"new":"1","a":"1"}`,
		stored:  `"data":{"tls.key":"old","a":"old"}`,
		want:    `"data":{"tls.key":"old","a":"old","new":"1"}`,
	},
	"removed fields are not restored": {
		kind:    "Site.example.com",
		initial: []string{"spec.a", "data.b.c"},
		given:   `"spec":{"a":1},"data":{"b":{"c":1}}`,
		want:    `"spec":{},"data":{"b":{}}`,
	},
	"a key with a dot that only the stored object has": {
		kind:    "Secret",
		initial: []string{"data.tls.key", "type"},
		given:   `"data":{"a":"1"},"type":"a"`,
		stored:  `"data":{"tls.key":"old"}`,
		want:    `"data":{"a":"1","tls.key":"old"}`,
	},
	"paths in a custom kind": {
		kind:    "Site.example.com",
		initial: []string{"stringData.a", "spec.a.b", "c.d.e", "metadata.labels.a", "metadata.annotations.b"},
		given:   `"spec":{"a.b":1},"list":[]`,
		stored:  `"stringData":{"a":2},"spec":{"a.b":2},"c":{"d":{"e":2}}`,
		want:    `"stringData":{"a":2},"spec":{"a.b":2},"c":{"d":{"e":2}},"list":[]`,
	},
	"repeated if nobody manages it": {
		kind:    "Site.example.com",
		initial: []string{"spec.a"},
		given:   `"spec":{"a":1,"policyTypes":1}`, // policyTypes is not special in this kind
		stored:  `"spec":{"a":2},` + specFieldManagedBy("policyTypes", "hpa", "Apply"),
		want:    `"spec":{"a":2,"policyTypes":1}`,
	},
	"repeated if the managed fields are stripped": {
		kind:    "Pod",
		initial: []string{"a"},
		given:   `"a":1`,
		stored:  `"a":2,"metadata":{"managedFields":[{"manager":"us"}]}`,
		want:    `"a":2`,
	},
	"repeated if our apply manages it": {
		kind:    "Pod",
		initial: []string{"spec.a"},
		given:   `"spec":{"a":1}`,
		stored:  `"spec":{"a":2},` + specFieldManagedBy("a", ourManager, "Apply"),
		want:    `"spec":{"a":2}`,
	},
	"omitted if we manage it through a subresource": {
		kind:    "Pod",
		initial: []string{"a"},
		given:   `"a":1`,
		stored: `"a":2,"metadata":{"managedFields":[
			{"manager":"us","operation":"Apply","subresource":"scale","fieldsV1":{"f:a":{}}}]}`,
		want: "",
	},
	"omitted if somebody else manages it": {
		kind:    "Pod",
		initial: []string{"spec.a"},
		given:   `"spec":{"a":1}`,
		stored:  `"spec":{"a":2},` + specFieldManagedBy("a", "hpa", "Apply"),
		want:    `"spec":{}`,
	},
	"omitted if our Update manages it": {
		kind:    "Pod",
		initial: []string{"spec.a"},
		given:   `"spec":{"a":1}`,
		stored:  `"spec":{"a":2},` + specFieldManagedBy("a", ourManager, "Update"),
		want:    `"spec":{}`,
	},
}

// specFieldManagedBy returns metadata in which the second of two managers owns a field of the spec.
func specFieldManagedBy(name, manager, operation string) string {
	const format = `"metadata":{"managedFields":[{"manager":"first","fieldsV1":{}},
		{"manager":%q,"operation":%q,"fieldsV1":{"f:spec":{"f:%s":{}}}}]}`
	return fmt.Sprintf(format, manager, operation, name)
}

// An unstructured child can have any shape. A wrong one causes an error, and not a panic.
func TestMalformedChildIsRefused(t *testing.T) {
	c, site := keeptest.NewSite()
	set := keeptest.NewSet("x", &corev1.SecretList{})
	tests := map[string]struct {
		given   string
		rule    keep.Rule
		wantErr string
	}{
		"number in stringData": {given: `"stringData":{"a":1}`, wantErr: "is not a string"},
		"number as data":       {given: `"stringData":{"a":"1"},"data":1`, wantErr: ".data is not a map"},
		"number as labels":     {given: `"metadata":{"labels":1}`, wantErr: ".labels is not a map"},
		"number as annotations": {
			given: `"metadata":{"annotations":1}`, rule: keep.Replace, wantErr: ".annotations is not a map",
		},
		"Initial in a list":  {given: `"a":[]`, rule: keep.Initial("a.b"), wantErr: "name the whole list"},
		"Initial, no field":  {given: `"a":{}`, rule: keep.Initial("a."), wantErr: "names no field"},
		"Initial kind":       {given: `"a":{}`, rule: keep.Initial("kind"), wantErr: "cannot be Initial"},
		"Initial apiVersion": {given: `"a":{}`, rule: keep.Initial("apiVersion"), wantErr: "cannot be Initial"},
		"Initial metadata":   {given: `"a":{}`, rule: keep.Initial("metadata.a.b"), wantErr: "cannot be Initial"},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			child := keeptest.FromJSONFields(t, `"apiVersion":"v1","kind":"Secret",`+tc.given)
			child.SetNamespace("default")
			child.SetName("x")

			err := set.Apply(t.Context(), c, site, keep.With(child, tc.rule))

			keeptest.WantError(t, err, tc.wantErr)
		})
	}
	t.Run("copy of a nil child", func(t *testing.T) {
		keeptest.WantError(t, set.Apply(t.Context(), c, site, keeptest.Clone(keep.With(nil))), "a child is nil")
	})
}
