// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cluster_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

// expectRefused checks err, and whether it advises to delete the old child.
func (f *siteFixture) expectRefused(err error, withAdvice bool) {
	f.Helper()
	_, reason, message := keep.StateOf(err)
	if reason != "Refused" || strings.Contains(message, "delete the old child") != withAdvice {
		f.Errorf("got %s: %q, want Refused; want the advice about the old child: %t", reason, message, withAdvice)
	}
}

func TestRenamedServiceNeedsTheOldNodePort(t *testing.T) {
	f := newSiteFixture(t)
	children := keep.Children{FieldOwner: "site-operator", Kinds: []client.ObjectList{&corev1.ServiceList{}}}
	service := func(name string, nodePort int32) *corev1.Service {
		ports := []corev1.ServicePort{{Port: 80, NodePort: nodePort}}
		return &corev1.Service{ObjectMeta: f.named(name), Spec: corev1.ServiceSpec{Type: corev1.ServiceTypeNodePort, Ports: ports}}
	}
	old := service("old", 0)
	harness.Must(t, children.Apply(t.Context(), f.live, f.site, old))
	port := old.Spec.Ports[0].NodePort

	f.expectRefused(children.Apply(t.Context(), f.live, f.site, service("new", port)), true)
	f.expectRefused(children.Apply(t.Context(), f.live, f.site, service("out-of-range", 1)), false)
	f.expectUnchanged(old)

	f.delete(old)
	harness.Must(t, children.Apply(t.Context(), f.live, f.site, service("new", port)))
}

func TestRenamedIngressNeedsTheOldHost(t *testing.T) {
	f := newSiteFixture(t)
	ingresses := &unstructured.UnstructuredList{Object: map[string]any{"apiVersion": "networking.k8s.io/v1", "kind": "IngressList"}}
	children := keep.Children{FieldOwner: "site-operator", Kinds: []client.ObjectList{ingresses}}
	ingress := func(name, host string) client.Object {
		const text = `{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {namespace: %s, name: %s}, spec: {rules: [{host: %s}]}}`
		return objectFrom(t, fmt.Sprintf(text, f.site.Namespace, name, host))
	}
	old := ingress("old", "blog.example.com")
	harness.Must(t, children.Apply(t.Context(), f.live, f.site, old))
	f.allowEachHostOnce()
	eventually(t, "the policy is in force", func() error {
		if err := c.Create(t.Context(), ingress("probe", "blog.example.com"), client.DryRunAll); !strings.Contains(fmt.Sprint(err), "is taken") {
			return errors.Join(errors.New("the host is not taken"), err)
		}
		return nil
	})

	f.expectRefused(children.Apply(t.Context(), f.live, f.site, ingress("new", "blog.example.com")), true)
	f.expectRefused(children.Apply(t.Context(), f.live, f.site, ingress("invalid", "No_Host")), false)
	f.expectUnchanged(old)

	f.delete(old)
	eventually(t, "the policy has seen the deletion", func() error {
		return children.Apply(t.Context(), f.live, f.site, ingress("new", "blog.example.com"))
	})
}

// allowEachHostOnce does what the webhook of an ingress controller does.
func (f *siteFixture) allowEachHostOnce() {
	inNamespace := strings.NewReplacer("NS", f.site.Namespace).Replace
	policy := objectFrom(f.T, inNamespace(`{apiVersion: admissionregistration.k8s.io/v1, kind: ValidatingAdmissionPolicy, metadata: {name: NS},
		spec: {paramKind: {apiVersion: networking.k8s.io/v1, kind: Ingress},
			matchConstraints: {namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: NS}},
				resourceRules: [{apiGroups: [networking.k8s.io], apiVersions: [v1], operations: [CREATE], resources: [ingresses]}]},
			validations: [{expression: "object.spec.rules[0].host != params.spec.rules[0].host", message: the host is taken}]}}`))
	binding := objectFrom(f.T, inNamespace(`{apiVersion: admissionregistration.k8s.io/v1, kind: ValidatingAdmissionPolicyBinding,
		metadata: {name: NS}, spec: {policyName: NS, validationActions: [Deny], paramRef: {selector: {}, parameterNotFoundAction: Allow}}}`))
	create(f.T, policy, binding)
}
