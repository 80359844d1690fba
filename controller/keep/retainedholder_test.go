// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep_test

import (
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/controller/keep"
)

// With an owner reference, the garbage collector would delete the Namespace, and so the PVC.
func TestNamespaceOfARetainedPVCIsCreatedWithoutAnOwner(t *testing.T) {
	withRig(t, "after another child", func(r *rig) {
		namespace := teamNamespace()
		r.must(r.apply(page("home"), namespace, keep.With(teamPVC(), keep.Retain)))
		if namespace.Labels["wherry.dev/children"] != "retained" {
			r.t.Errorf("the Namespace has the labels %v", namespace.Labels)
		}
	})
	withRig(t, "a cluster-scoped owner", func(r *rig) {
		r.site = &Site{ObjectMeta: metav1.ObjectMeta{Name: "global"}}
		r.put(r.site)
		r.must(r.apply(teamNamespace(), keep.With(teamPVC(), keep.Retain)))
		r.wantOwners(teamNamespace())
	})
}
