// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package project

import (
	"fmt"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

// Objects without a namespace go where helm install would put them, so that the bindings grant what
// they say. If the manifests leave a doubt, the test must say where. A prerequisite stays in
// "default".
func TestNamespaceOfTheRelease(t *testing.T) {
	const (
		role  = "{apiVersion: rbac.authorization.k8s.io/v1, kind: Role, metadata: {name: a}}\n---\n"
		chart = "# Source: a.yaml\n" + role
		asks  = "set Namespace in operatortest.Options"
	)
	bindingOf := func(account, namespace string) string {
		return fmt.Sprintf("---\n{apiVersion: rbac.authorization.k8s.io/v1, kind: RoleBinding, metadata: {name: a}, "+
			"subjects: [{kind: ServiceAccount, name: %s, namespace: %s}]}\n", account, namespace)
	}
	plain := deploymentWith("{name: manager}") // its account is named default
	forOwn, forDefault := bindingOf("default", "own"), bindingOf("default", "default")

	for name, tc := range map[string]struct{ manifests, option, wantPod, wantOthers, wantErr string }{
		"no sign":                    {manifests: chart + plain, wantPod: "default", wantOthers: "default"},
		"binding in a chart":         {manifests: chart + plain + forOwn, wantPod: "own", wantOthers: "own"},
		"binding of another account": {manifests: chart + plain + bindingOf("prometheus", "other"), wantPod: "default", wantOthers: "default"},
		"Deployment in a chart":      {manifests: chart + inOwnNamespace, wantPod: "own", wantOthers: "own"},
		"no chart, all in default":   {manifests: role + plain + forDefault, wantPod: "default", wantOthers: "default"},
		"no chart, all placed":       {manifests: inOwnNamespace, wantPod: "own", wantOthers: "default"},

		"bindings that disagree": {manifests: chart + plain + forOwn + forDefault, wantErr: asks},
		"binding in no chart":    {manifests: plain + forOwn, wantErr: asks},
		"Deployment in no chart": {manifests: role + inOwnNamespace, wantErr: "Role a has no namespace"},

		"option":                 {manifests: role + plain + forOwn, option: "own", wantPod: "own", wantOthers: "own"},
		"option against a chart": {manifests: chart + inOwnNamespace, option: "release", wantPod: "own", wantOthers: "release"},
		"invalid option":         {manifests: plain, option: "Own", wantErr: `the Namespace "Own" in operatortest.Options is invalid`},
	} {
		t.Run(name, func(t *testing.T) {
			p, err := Read(t.Context(), newStubProject(t, projectFiles{
				"Makefile":                  renderRule,
				"main.go":                   mainWithManager,
				"rendered.yaml":             tc.manifests,
				"test/prerequisites/a.yaml": "{apiVersion: v1, kind: Secret, metadata: {name: a}}",
			}), Options{Namespace: tc.option})

			if tc.wantErr != "" {
				expect.Contains(t, "error", fmt.Sprint(err), tc.wantErr)
				return
			}
			harness.Must(t, err)
			expect.Equal(t, "namespace of the pod", p.Pod.Namespace, tc.wantPod)
			expect.Equal(t, "namespace of other objects", p.NamespaceOf(&unstructured.Unstructured{}), tc.wantOthers)
			expect.Equal(t, "the prerequisite is in default", p.Has("Secret", "default", "a"), true)
		})
	}
}
