// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package children_test

import (
	"fmt"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/controller/keep/internal/keeptest"
	"github.com/wherry-dev/wherry/internal/expect"
)

const restoreAdvice = "; if you have restored it, label it "

// A retained PVC or Secret that was restored without its labels becomes the child again once it has
// the labels that NameTaken prints. That also holds while the owner is being deleted, when a last
// backup may need the object.
func TestTakenNamePrintsTheLabelsOfARestoredChild(t *testing.T) {
	pvc, secret := keeptest.NewPVC("default", "data", "1Gi"), &corev1.Secret{ObjectMeta: keeptest.Named("password")}
	tests := map[string]struct {
		child        client.Object
		ownerDeleted bool
		wantLabels   int
	}{
		"PVC":                       {child: pvc, wantLabels: 1},
		"Secret":                    {child: secret, wantLabels: 1},
		"PVC in another namespace":  {child: keeptest.TeamPVC(), wantLabels: 1},
		"PVC of a deleted owner":    {child: pvc, ownerDeleted: true, wantLabels: 2},
		"Secret of a deleted owner": {child: secret, ownerDeleted: true, wantLabels: 2},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			f := keeptest.NewFixture(t)
			f.Set.Kinds = append(f.Set.Kinds, &corev1.SecretList{})
			restored := keeptest.Clone(tc.child)
			f.CreateAsUser(restored)
			if tc.ownerDeleted {
				f.StartDeletingSite()
			}

			err := f.ApplyChildren(keep.With(keeptest.Clone(tc.child), keep.Retain, keep.Once))

			keeptest.WantReason(t, err, "NameTaken")
			keeptest.WantError(t, err, ": use another name")
			keeptest.WantError(t, err, restoreAdvice+keeptest.OwnerLabel+"=")
			_, arguments, _ := strings.Cut(err.Error(), restoreAdvice)
			advised, err := labels.ConvertSelectorToLabelsMap(strings.ReplaceAll(arguments, " ", ","))
			keeptest.Must(t, err)
			expect.Equal(t, "advised labels", len(advised), tc.wantLabels)

			for key, value := range advised {
				f.PatchAsUser(restored, fmt.Sprintf(`{"metadata":{"labels":{%q:%q}}}`, key, value))
			}
			f.MustApply(keep.With(keeptest.Clone(tc.child), keep.Retain, keep.Once))
			f.WantNoOwners(restored)
		})
	}
}

// The label hands an object over to the owner, so it is not offered for an object that the owner
// would delete.
func TestTakenNamePrintsNoLabelForOtherObjects(t *testing.T) {
	pvc := keeptest.NewPVC("default", "data", "1Gi")
	ofAnotherOwner := pvc.DeepCopy()
	ofAnotherOwner.Labels = map[string]string{keeptest.OwnerLabel: "other"}
	tests := map[string]struct{ existing, child client.Object }{
		"not retained":  {existing: pvc, child: keeptest.Clone(pvc)},
		"another owner": {existing: ofAnotherOwner, child: keeptest.Clone(pvc)},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			f := keeptest.NewFixture(t)
			f.CreateAsUser(keeptest.Clone(tc.existing))

			err := f.ApplyChildren(tc.child)

			keeptest.WantReason(t, err, "NameTaken")
			if strings.Contains(err.Error(), keeptest.OwnerLabel+"=") {
				t.Errorf("got %q, want no label", err)
			}
		})
	}
}
