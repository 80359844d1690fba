// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep_test

import (
	"fmt"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/internal/expect"
)

const restoreAdvice = "; if you have restored it, label it "

// A retained PVC or Secret that was restored without its labels becomes the child again once it has
// the labels that NameTaken prints. That also holds while the owner is being deleted, when a last
// backup may need the object.
func TestTakenNamePrintsTheLabelsOfARestoredChild(t *testing.T) {
	pvc, secret := newPVC("default", "data", "1Gi"), &corev1.Secret{ObjectMeta: named("password")}
	tests := map[string]struct {
		child        client.Object
		ownerDeleted bool
		wantLabels   int
	}{
		"PVC":                       {child: pvc, wantLabels: 1},
		"Secret":                    {child: secret, wantLabels: 1},
		"PVC in another namespace":  {child: teamPVC(), wantLabels: 1},
		"PVC of a deleted owner":    {child: pvc, ownerDeleted: true, wantLabels: 2},
		"Secret of a deleted owner": {child: secret, ownerDeleted: true, wantLabels: 2},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			f.set.Kinds = append(f.set.Kinds, &corev1.SecretList{})
			restored := clone(tc.child)
			f.createAsUser(restored)
			if tc.ownerDeleted {
				f.startDeletingSite()
			}

			err := f.apply(keep.With(clone(tc.child), keep.Retain, keep.Once))

			wantReason(t, err, "NameTaken")
			wantError(t, err, ": use another name")
			wantError(t, err, restoreAdvice+ownerLabel+"=")
			_, arguments, _ := strings.Cut(err.Error(), restoreAdvice)
			advised, err := labels.ConvertSelectorToLabelsMap(strings.ReplaceAll(arguments, " ", ","))
			must(t, err)
			expect.Equal(t, "advised labels", len(advised), tc.wantLabels)

			for key, value := range advised {
				f.patchAsUser(restored, fmt.Sprintf(`{"metadata":{"labels":{%q:%q}}}`, key, value))
			}
			f.mustApply(keep.With(clone(tc.child), keep.Retain, keep.Once))
			f.wantNoOwners(restored)
		})
	}
}

// The label hands an object over to the owner, so it is not offered for an object that the owner
// would delete.
func TestTakenNamePrintsNoLabelForOtherObjects(t *testing.T) {
	pvc := newPVC("default", "data", "1Gi")
	ofAnotherOwner := pvc.DeepCopy()
	ofAnotherOwner.Labels = map[string]string{ownerLabel: "other"}
	tests := map[string]struct{ existing, child client.Object }{
		"not retained":  {existing: pvc, child: clone(pvc)},
		"another owner": {existing: ofAnotherOwner, child: clone(pvc)},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			f.createAsUser(clone(tc.existing))

			err := f.apply(tc.child)

			wantReason(t, err, "NameTaken")
			if strings.Contains(err.Error(), ownerLabel+"=") {
				t.Errorf("got %q, want no label", err)
			}
		})
	}
}
