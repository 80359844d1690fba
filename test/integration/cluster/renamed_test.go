// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cluster_test

import (
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

// When a child is renamed, Children.Apply creates the new one before it prunes the old one. That
// fails if both need something unique. Apply must then keep the old child, and advise the user to
// delete it. It must not give that advice if the new child is simply invalid.
const withAdvice, withoutAdvice = true, false

// expectRefused checks that err has the reason Refused, and whether it has that advice.
func (f *siteFixture) expectRefused(err error, wantAdvice bool) {
	f.Helper()
	_, reason, message := keep.StateOf(err)
	expect.Equal(f, "reason for "+message, reason, "Refused")
	hasAdvice := strings.Contains(message, "delete the old child")
	expect.Equal(f, "advice in "+message, hasAdvice, wantAdvice)
}

func TestRenamedServiceNeedsTheOldNodePort(t *testing.T) {
	f := newSiteFixture(t)
	children := childrenOfKinds("site-operator", &corev1.ServiceList{})
	apply := func(child client.Object) error { return children.Apply(t.Context(), f.live, f.site, child) }
	service := func(name string, nodePort int32) *corev1.Service {
		return &corev1.Service{ObjectMeta: f.objectMeta(name), Spec: corev1.ServiceSpec{
			Type:  corev1.ServiceTypeNodePort,
			Ports: []corev1.ServicePort{{Port: 80, NodePort: nodePort}},
		}}
	}

	old := service("old", 0) // the server chooses a free port
	harness.Must(t, apply(old))
	takenPort := old.Spec.Ports[0].NodePort

	f.expectRefused(apply(service("new", takenPort)), withAdvice)
	f.expectRefused(apply(service("out-of-range", 1)), withoutAdvice)
	f.expectUnchanged(old)

	// Following the advice helps.
	f.delete(old)
	harness.Must(t, apply(service("new", takenPort)))
}

func TestRenamedIngressNeedsTheOldHost(t *testing.T) {
	const takenHost = "blog.example.com"
	f := newSiteFixture(t)
	ingresses := &unstructured.UnstructuredList{}
	ingresses.SetAPIVersion("networking.k8s.io/v1")
	ingresses.SetKind("IngressList")
	children := childrenOfKinds("site-operator", ingresses)
	apply := func(child client.Object) error { return children.Apply(t.Context(), f.live, f.site, child) }
	ingress := func(name, host string) client.Object {
		return &unstructured.Unstructured{Object: map[string]any{
			"apiVersion": "networking.k8s.io/v1",
			"kind":       "Ingress",
			"metadata":   map[string]any{"namespace": f.site.Namespace, "name": name},
			"spec":       map[string]any{"rules": []any{map[string]any{"host": host}}},
		}}
	}

	old := ingress("old", takenHost)
	harness.Must(t, apply(old))
	f.createForNamespace(uniqueHostPolicy, uniqueHostBinding)
	eventually(t, "the policy is in force", func() error {
		err := c.Create(t.Context(), ingress("probe", takenHost), client.DryRunAll)
		return checkErrorContains(err, "is taken")
	})

	f.expectRefused(apply(ingress("new", takenHost)), withAdvice)
	f.expectRefused(apply(ingress("invalid", "No_Host")), withoutAdvice)
	f.expectUnchanged(old)

	// Following the advice helps, once the policy has seen the deletion.
	f.delete(old)
	eventually(t, "the new Ingress is accepted", func() error { return apply(ingress("new", takenHost)) })
}

// uniqueHostPolicy rejects a second Ingress for a host, as an ingress controller's webhook does.
const uniqueHostPolicy = `
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata: {name: $NAMESPACE}
spec:
  paramKind: {apiVersion: networking.k8s.io/v1, kind: Ingress}
  matchConstraints:
    namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: $NAMESPACE}}
    resourceRules:
    - {apiGroups: [networking.k8s.io], apiVersions: [v1], operations: [CREATE], resources: [ingresses]}
  validations:
  - expression: object.spec.rules[0].host != params.spec.rules[0].host
    message: the host is taken`

// uniqueHostBinding evaluates that policy once for each existing Ingress.
const uniqueHostBinding = `
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata: {name: $NAMESPACE}
spec:
  policyName: $NAMESPACE
  validationActions: [Deny]
  paramRef: {selector: {}, parameterNotFoundAction: Allow}`
