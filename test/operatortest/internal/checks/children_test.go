// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package checks

import (
	"testing"
	"testing/synctest"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/internal/expect"
)

// CheckSpecs deletes the sample's children and their PVCs, and nothing else.
func TestWhatIsDeleted(t *testing.T) {
	ownedBy := func(kind, name string) client.Object {
		child := configMap("settings", "")
		child.OwnerReferences = []metav1.OwnerReference{{APIVersion: "example.com/v1", Kind: kind, Name: name, UID: "1"}}
		return child
	}
	pvc := func(name string) client.Object { return &corev1.PersistentVolumeClaim{ObjectMeta: named(name)} }

	tests := map[string]struct {
		obj               client.Object
		createdByOthers   bool
		writtenByOperator bool
		wantDeleted       bool
	}{
		"owned by the sample":          {obj: ownedBy("Site", "main"), writtenByOperator: true, wantDeleted: true},
		"owned by another site":        {obj: ownedBy("Site", "other"), writtenByOperator: true},
		"owned by another kind":        {obj: ownedBy("Shop", "main"), writtenByOperator: true},
		"named after the sample":       {obj: configMap("main-password", ""), writtenByOperator: true, wantDeleted: true},
		"with another name":            {obj: configMap("shared", ""), writtenByOperator: true},
		"only updated by the operator": {obj: configMap("main-input", ""), createdByOthers: true, writtenByOperator: true},
		"a PVC of its StatefulSet":     {obj: pvc("data-main-db-0"), createdByOthers: true, wantDeleted: true},
		"a PVC of another StatefulSet": {obj: pvc("data-main-0"), createdByOthers: true},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				create := func(o *scriptedOperator) {
					o.write(&appsv1.StatefulSet{ObjectMeta: named("main-db")})
					if tc.createdByOthers {
						o.must(o.cluster.Create(t.Context(), tc.obj))
					}
					if tc.writtenByOperator {
						o.write(tc.obj)
					}
				}

				o := verdictCase{before: create}.run(t, checkSpecs)

				expect.Equal(t, "deleted", !o.exists(tc.obj), tc.wantDeleted)
			})
		})
	}
}
