// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep_test

import (
	"fmt"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"

	"github.com/wherry-dev/wherry/internal/expect"
)

// A StatefulSet that is replaced keeps its pods, and its PVCs grow to the size in the new
// templates. dbStatefulSet(size) is named "db", and has two replicas and the claim templates "data"
// and "log". Its PVCs therefore have names such as data-db-0.

func (f *fixture) create1GiPVC(name string, labels map[string]string) *corev1.PersistentVolumeClaim {
	pvc := newPVC("default", name, "1Gi")
	pvc.Labels = labels
	f.createAsUser(pvc)
	return pvc
}

func (f *fixture) wantPVCSize(name, want string) {
	f.t.Helper()
	pvc := &corev1.PersistentVolumeClaim{ObjectMeta: named(name)}
	f.reload(pvc)
	expect.Equal(f.t, "size of "+name, pvc.Spec.Resources.Requests.Storage().String(), want)
}

// A replacement is refused if the new StatefulSet could not take over all pods and PVCs.
func TestStatefulSetStaysIfItsPodsWouldNotFit(t *testing.T) {
	type spec = appsv1.StatefulSetSpec
	for wantErr, change := range map[string]func(*spec){
		"the selector cannot change": func(s *spec) { s.Selector.MatchLabels["tier"] = "1" },
		"the serviceName cannot":     func(s *spec) { s.ServiceName = "other" },
		"1 replica instead of 2":     func(s *spec) { s.Replicas = nil },
		"ordinal 0 instead of 5":     func(s *spec) { s.Ordinals = nil },
		"cannot be added or removed": func(s *spec) { s.VolumeClaimTemplates = s.VolumeClaimTemplates[:1] },
		"claim template wal":         func(s *spec) { s.VolumeClaimTemplates[1].Name = "wal" },
		"claim template log": func(s *spec) {
			s.VolumeClaimTemplates[1].Spec.StorageClassName = new("fast")
		},
	} {
		t.Run(wantErr, func(t *testing.T) {
			f := newFixture(t)
			old := f.createImmutableChild(dbStatefulSet("1Gi"))
			f.patchAsUser(old, `{"spec":{"ordinals":{"start":5}}}`)
			replacement := dbStatefulSet("2Gi")
			replacement.Spec.Ordinals = &appsv1.StatefulSetOrdinals{Start: 5}
			change(&replacement.Spec)

			err := f.applyWithReplace(replacement)

			wantError(t, err, wantErr)
			f.wantUnchanged(old)
		})
	}
}

// Growing a volume cannot be undone, so a PVC that merely has a matching name must keep its size.
func TestOnlyThePVCsOfAStatefulSetGrow(t *testing.T) {
	wantSizes := map[string]string{
		"data-db-0":    "2Gi",
		"data-db-1":    "2Gi",
		"log-db-1":     "2Gi",
		"data-db-2":    "1Gi", // has another controller
		"data-db-3":    "1Gi", // has the label of another owner
		"data-db-2024": "1Gi", // is far beyond the last replica
	}
	for _, alreadyDeleted := range []bool{false, true} {
		t.Run(fmt.Sprint("old StatefulSet already deleted: ", alreadyDeleted), func(t *testing.T) {
			f := newFixture(t)
			old := f.createImmutableChild(dbStatefulSet("1Gi"))
			if alreadyDeleted {
				f.deleteAsUser(old)
			}
			for name := range wantSizes {
				f.create1GiPVC(name, nil)
			}
			f.patchAsUser(newPVC("default", "data-db-2", "1Gi"), setOtherController)
			f.patchAsUser(newPVC("default", "data-db-3", "1Gi"), setOtherOwnerLabel)
			inOtherNamespace := newPVC("other", "data-db-0", "1Gi")
			f.createAsUser(inOtherNamespace)

			must(t, f.applyWithReplace(dbStatefulSet("2Gi")))

			f.wantUnchanged(inOtherNamespace)
			for name, want := range wantSizes {
				f.wantPVCSize(name, want)
			}
		})
	}
	t.Run("the cache does not show the StatefulSet of somebody else", func(t *testing.T) {
		f := newFixture(t)
		f.freezeEmptyCache()
		f.createAsUser(dbStatefulSet("1Gi"))
		theirPVC := f.create1GiPVC("data-db-0", nil)

		wantReason(t, f.applyWithReplace(dbStatefulSet("2Gi")), "NameTaken")
		f.wantUnchanged(theirPVC)

		// This is the request that reveals that the name is taken.
		f.failRequest("dry-run create StatefulSet db", errUnavailable)
		wantUnavailable(t, f.applyWithReplace(dbStatefulSet("2Gi")))
		f.wantUnchanged(theirPVC)
	})
}

func TestStatefulSetStaysUntilItsPVCsHaveGrown(t *testing.T) {
	for _, request := range []string{"live list PersistentVolumeClaim", "patch PersistentVolumeClaim data-db-1"} {
		t.Run(request, func(t *testing.T) {
			f := newFixture(t)
			old := f.createImmutableChild(dbStatefulSet("1Gi"))
			f.create1GiPVC("data-db-0", nil)
			f.create1GiPVC("data-db-1", nil)
			f.failRequest(request, errUnavailable)

			err := f.applyWithReplace(dbStatefulSet("2Gi"))

			wantUnavailable(t, err)
			f.wantUnchanged(old)
		})
	}
}

// An owner label does not mark a PVC as somebody else's if the PVC is the Site's own child, or if
// the label was copied from the Site or from the claim template.
func TestPVCsWithOurLabelsGrowButDoNotShrink(t *testing.T) {
	f := newFixture(t)
	f.site.Labels = map[string]string{ownerLabel: "site"}
	db := dbStatefulSet("2Gi")
	db.Spec.VolumeClaimTemplates[1].Labels = map[string]string{ownerLabel: "template"}
	labeledLikeSite := f.create1GiPVC("data-db-1", map[string]string{ownerLabel: "site"})
	labeledLikeTemplate := f.create1GiPVC("log-db-0", map[string]string{ownerLabel: "template"})
	foreign := f.create1GiPVC("log-db-1", map[string]string{ownerLabel: "other"})
	child := newPVC("default", "data-db-0", "1Gi")
	f.mustApply(retained(child))

	f.createImmutableChild(db)

	f.wantPVCSize(child.Name, "2Gi")
	f.wantPVCSize(labeledLikeSite.Name, "2Gi")
	f.wantPVCSize(labeledLikeTemplate.Name, "2Gi")
	f.wantUnchanged(foreign)
	f.wantLogged(`"pvc"="log-db-1" "reason"="it is the child of another owner"`)

	// Once a volume has grown, a smaller size is refused.
	f.reload(child)
	child.Status.Capacity = child.Spec.Resources.Requests
	must(t, f.Status().Update(f.ctx, child))
	wantReason(t, f.applyWithReplace(dbStatefulSet("1Gi")), "Refused")
	f.wantUnchanged(db)
}
