// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package children_test

import (
	"fmt"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"

	"github.com/wherry-dev/wherry/controller/keep/internal/keeptest"
	"github.com/wherry-dev/wherry/internal/expect"
)

// A StatefulSet that is replaced keeps its pods, and its PVCs grow to the size in the new
// templates. DbStatefulSet(size) is named "db", and has two replicas and the claim templates "data"
// and "log". Its PVCs therefore have names such as data-db-0.

func create1GiPVC(f *keeptest.Fixture, name string, labels map[string]string) *corev1.PersistentVolumeClaim {
	pvc := keeptest.NewPVC("default", name, "1Gi")
	pvc.Labels = labels
	f.CreateAsUser(pvc)
	return pvc
}

func wantPVCSize(f *keeptest.Fixture, name, want string) {
	f.T.Helper()
	pvc := &corev1.PersistentVolumeClaim{ObjectMeta: keeptest.Named(name)}
	f.Reload(pvc)
	expect.Equal(f.T, "size of "+name, pvc.Spec.Resources.Requests.Storage().String(), want)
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
			f := keeptest.NewFixture(t)
			old := createImmutableChild(f, keeptest.DbStatefulSet("1Gi"))
			f.PatchAsUser(old, `{"spec":{"ordinals":{"start":5}}}`)
			replacement := keeptest.DbStatefulSet("2Gi")
			replacement.Spec.Ordinals = &appsv1.StatefulSetOrdinals{Start: 5}
			change(&replacement.Spec)

			err := applyWithReplace(f, replacement)

			keeptest.WantError(t, err, wantErr)
			f.WantUnchanged(old)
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
			f := keeptest.NewFixture(t)
			old := createImmutableChild(f, keeptest.DbStatefulSet("1Gi"))
			if alreadyDeleted {
				f.DeleteAsUser(old)
			}
			for name := range wantSizes {
				create1GiPVC(f, name, nil)
			}
			f.PatchAsUser(keeptest.NewPVC("default", "data-db-2", "1Gi"), keeptest.SetOtherController)
			f.PatchAsUser(keeptest.NewPVC("default", "data-db-3", "1Gi"), keeptest.SetOtherOwnerLabel)
			inOtherNamespace := keeptest.NewPVC("other", "data-db-0", "1Gi")
			f.CreateAsUser(inOtherNamespace)

			keeptest.Must(t, applyWithReplace(f, keeptest.DbStatefulSet("2Gi")))

			f.WantUnchanged(inOtherNamespace)
			for name, want := range wantSizes {
				wantPVCSize(f, name, want)
			}
		})
	}
	t.Run("the cache does not show the StatefulSet of somebody else", func(t *testing.T) {
		f := keeptest.NewFixture(t)
		f.FreezeEmptyCache()
		f.CreateAsUser(keeptest.DbStatefulSet("1Gi"))
		theirPVC := create1GiPVC(f, "data-db-0", nil)

		keeptest.WantReason(t, applyWithReplace(f, keeptest.DbStatefulSet("2Gi")), "NameTaken")
		f.WantUnchanged(theirPVC)

		// This is the request that reveals that the name is taken.
		f.FailRequest("dry-run create StatefulSet db", keeptest.ErrUnavailable)
		keeptest.WantUnavailable(t, applyWithReplace(f, keeptest.DbStatefulSet("2Gi")))
		f.WantUnchanged(theirPVC)
	})
}

func TestStatefulSetStaysUntilItsPVCsHaveGrown(t *testing.T) {
	for _, request := range []string{"live list PersistentVolumeClaim", "patch PersistentVolumeClaim data-db-1"} {
		t.Run(request, func(t *testing.T) {
			f := keeptest.NewFixture(t)
			old := createImmutableChild(f, keeptest.DbStatefulSet("1Gi"))
			create1GiPVC(f, "data-db-0", nil)
			create1GiPVC(f, "data-db-1", nil)
			f.FailRequest(request, keeptest.ErrUnavailable)

			err := applyWithReplace(f, keeptest.DbStatefulSet("2Gi"))

			keeptest.WantUnavailable(t, err)
			f.WantUnchanged(old)
		})
	}
}

// An owner label does not mark a PVC as somebody else's if the PVC is the Site's own child, or if
// the label was copied from the Site or from the claim template.
func TestPVCsWithOurLabelsGrowButDoNotShrink(t *testing.T) {
	f := keeptest.NewFixture(t)
	f.Site.Labels = map[string]string{keeptest.OwnerLabel: "site"}
	db := keeptest.DbStatefulSet("2Gi")
	db.Spec.VolumeClaimTemplates[1].Labels = map[string]string{keeptest.OwnerLabel: "template"}
	labeledLikeSite := create1GiPVC(f, "data-db-1", map[string]string{keeptest.OwnerLabel: "site"})
	labeledLikeTemplate := create1GiPVC(f, "log-db-0", map[string]string{keeptest.OwnerLabel: "template"})
	foreign := create1GiPVC(f, "log-db-1", map[string]string{keeptest.OwnerLabel: "other"})
	child := keeptest.NewPVC("default", "data-db-0", "1Gi")
	f.MustApply(keeptest.Retained(child))

	createImmutableChild(f, db)

	wantPVCSize(f, child.Name, "2Gi")
	wantPVCSize(f, labeledLikeSite.Name, "2Gi")
	wantPVCSize(f, labeledLikeTemplate.Name, "2Gi")
	f.WantUnchanged(foreign)
	f.WantLogged(`"pvc"="log-db-1" "reason"="it is the child of another owner"`)

	// Once a volume has grown, a smaller size is refused.
	f.Reload(child)
	child.Status.Capacity = child.Spec.Resources.Requests
	keeptest.Must(t, f.Status().Update(f.Context, child))
	keeptest.WantReason(t, applyWithReplace(f, keeptest.DbStatefulSet("1Gi")), "Refused")
	f.WantUnchanged(db)
}
