// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package harm

import (
	"fmt"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/wherry-dev/wherry/internal/expect"
)

// An upgraded child must have the fields, named list items and images of a new one.
func TestUnlikeNew(t *testing.T) {
	const web, containers = "{name: web, image: swordfish1}", "spec.template.spec.containers"
	withSpec := func(kind, spec string) *unstructured.Unstructured { return object(kind, "name: c", "spec: {"+spec+"}") }

	for _, tc := range []struct {
		name            string
		upgraded, fresh *unstructured.Unstructured
		wantPath        string
	}{
		{"renamed container stays", workload("Deployment", web+", {name: old}"), workload("Deployment", web), containers + "[old]"},
		{"old image", workload("Deployment", web), workload("Deployment", "{name: web, image: swordfish2}"), containers + "[web].image"},
		{"key is never added", secret("", "pw: swordfish"), secret("", "pw: swordfish, token: swordfish"), "data.token"},
		{"random keys", secret("", "a1: swordfish"), secret("", "b2: swordfish"), "data"},
		{"field in an unnamed item", withSpec("v1/Service", "ports: [{a: 1}]"), withSpec("v1/Service", "ports: [{a: 1, b: 1}]"), "spec.ports.b"},

		{"other values", secret("", "pw: swordfish1"), secret("", "pw: swordfish2"), ""},
		{"other order", workload("Deployment", web+", {name: b}"), workload("Deployment", "{name: b}, "+web), ""},
		{"other metadata and status", pvc(isOwned), object("v1/PersistentVolumeClaim", "name: c", "status: {a: b}"), ""},
		{"not bound yet", withSpec("v1/PersistentVolumeClaim", "volumeName: a"), withSpec("v1/PersistentVolumeClaim", ""), ""},
		{
			"pod with a node and a token", withSpec("v1/Pod", "nodeName: a, volumes: [{name: kube-api-access-a}]"),
			withSpec("v1/Pod", "volumes: [{name: kube-api-access-b}]"), "",
		},
	} {
		t.Run(tc.name, func(t *testing.T) {
			tc.fresh.SetUID("fresh")
			harms := Set{}

			harms.AddUnlikeNew(childrenOf(tc.upgraded), childrenOf(tc.fresh))

			var want []string
			if tc.wantPath != "" {
				want = append(want, tc.upgraded.GetKind()+" c: unlike new "+tc.wantPath)
			}
			expectArguments(t, harms, want...)
			expect.Equal(t, "shows a value", strings.Contains(fmt.Sprint(harms), "swordfish"), false)
		})
	}
}
