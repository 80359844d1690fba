// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep_test

import (
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/keep"
)

// createClass creates the class of boundPVC, and waits until admission knows it.
func (f *fixture) createClass() {
	const class = `{apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: NS}, provisioner: a.b/c, allowVolumeExpansion: true}`
	f.must(live.Create(f.Context(), f.object(class)))
	probe := f.boundPVC("name: probe")
	grow := client.RawPatch(types.MergePatchType, []byte(`{"spec":{"resources":{"requests":{"storage":"2Gi"}}}}`))
	f.untilSuccess(func() error { return live.Patch(f.Context(), probe, grow) })
}

// boundPVC creates a PVC with a volume of 1Gi.
func (f *fixture) boundPVC(metadata string) *unstructured.Unstructured {
	pvc := f.object(claimYAML, "name: data", metadata, "accessModes", "storageClassName: NS, volumeName: disk, accessModes")
	f.must(live.Create(f.Context(), pvc))
	return f.bind(pvc)
}

func (f *fixture) bind(pvc *unstructured.Unstructured) *unstructured.Unstructured {
	bound := `{"status":{"phase":"` + string(corev1.ClaimBound) + `","capacity":{"storage":"1Gi"}}}`
	f.must(live.Status().Patch(f.Context(), pvc, client.RawPatch(types.MergePatchType, []byte(bound))))
	return pvc
}

func (f *fixture) applyDatabase(size string) error {
	return f.apply(keep.With(f.object(databaseYAML, "1Gi", size), keep.Replace))
}

func (f *fixture) wantRequest(pvc *unstructured.Unstructured, size string) {
	f.Helper()
	f.exists(pvc)
	f.equal(pvc.GetName()+" "+f.field(pvc, "spec.resources.requests.storage"), pvc.GetName()+` "`+size+`"`)
}

func TestOnlyThePVCsOfTheStatefulSetAreExpanded(t *testing.T) {
	f := newFixture(t)
	f.createClass()
	const controlledBy = ", labels: {app: db}, ownerReferences: [{apiVersion: unknown.to.the.collector/v1, uid: x, controller: true, "
	sizes := map[*unstructured.Unstructured]string{
		f.boundPVC("name: data-db-0"):                                                     "3Gi",
		f.boundPVC("name: data-db-7, labels: {app: db}"):                                  "3Gi",
		f.boundPVC("name: data-db-8" + controlledBy + "kind: StatefulSet, name: db}]"):    "3Gi",
		f.boundPVC("name: data-db-9" + controlledBy + "kind: Deployment, name: other}]"):  "1Gi",
		f.boundPVC("name: data-db-2023"):                                                  "1Gi",
		f.boundPVC("name: data-db-2024, labels: {app: db, wherry.dev/owner: of-another}"): "1Gi",
	}
	f.must(f.applyDatabase("3Gi"))
	for pvc, size := range sizes {
		f.wantRequest(pvc, size)
	}
}

func TestUnboundPVCIsNamedWithTheWayOut(t *testing.T) {
	f := newFixture(t)
	f.createClass()
	f.must(f.applyDatabase("1Gi"))
	bound, unbound := f.boundPVC("name: data-db-0"), f.object(claimYAML, "name: data", "name: data-db-1")
	f.must(live.Create(t.Context(), unbound))
	for _, size := range []string{"2Gi", "1Mi"} {
		f.wantStalled(f.applyDatabase(size), "Refused", "")
		f.wantUnchanged(bound)
	}
	f.wantError(f.applyDatabase("2Gi"), "data-db-1: it was never bound")

	f.must(live.Delete(t.Context(), f.object(databaseYAML)))
	f.must(live.Delete(t.Context(), unbound))
	f.must(f.applyDatabase("2Gi"))
	f.wantRequest(bound, "2Gi")
}

func TestMistypedSizeCanBeTakenBack(t *testing.T) {
	f := newFixture(t)
	f.createClass()
	pvc := f.boundPVC("name: data-db-0")
	f.must(f.applyDatabase("200Ti"))
	f.wantStalled(f.applyDatabase("1Mi"), "Refused", "ask for at least 1Gi")
	f.wantRequest(pvc, "200Ti")

	back := client.RawPatch(types.MergePatchType, []byte(`{"spec":{"resources":{"requests":{"storage":"200Gi"}}}}`))
	tooOld := live.Patch(t.Context(), pvc.DeepCopy(), back, client.DryRunAll) != nil // before Kubernetes 1.32
	err := f.applyDatabase("200Gi")
	if tooOld {
		f.wantStalled(err, "Refused", "less than previous value")
		return
	}
	if _, reason, _ := keep.StateOf(err); reason != "ChildDeleting" { // the garbage collector has yet to release the pods
		f.must(err)
	}
	f.wantRequest(pvc, "200Gi")
}

func TestPVCsWithTheOwnersLabelsAreExpanded(t *testing.T) {
	f := newFixture(t)
	f.createClass()
	const copied = "labels: {app: db, wherry.dev/children: of-the-parent, wherry.dev/owner: of-the-site}"
	inAdvance := func(name string, rules ...keep.Rule) client.Object {
		pvc := f.object(claimYAML, "name: data", "name: "+name, "accessModes", "storageClassName: NS, volumeName: disk, accessModes")
		return keep.With(pvc, append(rules, keep.Once)...)
	}
	ctx, log := recordLog(t)
	apply := func(size string) error {
		db := f.object(databaseYAML, "1Gi", size, "replicas: 2", "replicas: 4", "name: data", "name: data, "+copied)
		return everything.Apply(ctx, live, f.site, inAdvance("data-db-1"), inAdvance("data-db-2", keep.Retain), keep.With(db, keep.Replace))
	}
	f.must(apply("1Gi"))
	sizes := map[*unstructured.Unstructured]string{
		f.boundPVC("name: data-db-0, " + copied):                              "2Gi",
		f.bind(f.stored(claimYAML, "name: data", "name: data-db-1")):          "2Gi",
		f.bind(f.stored(claimYAML, "name: data", "name: data-db-2")):          "2Gi",
		f.boundPVC("name: data-db-3, labels: {wherry.dev/owner: of-another}"): "1Gi",
		f.boundPVC("name: data-db-01"):                                        "1Gi",
	}
	waitsForItsPod := f.object(claimYAML, "name: data", "name: data-db-4")
	f.must(live.Create(t.Context(), waitsForItsPod))
	sizes[waitsForItsPod] = "1Gi"

	err := apply("2Gi")
	if _, reason, _ := keep.StateOf(err); reason != "ChildDeleting" { // the garbage collector has yet to release the pods
		f.must(err)
	}
	for pvc, size := range sizes {
		f.wantRequest(pvc, size)
	}
	f.wantNoText(log(), `"pvc"="data-db-0"`)
	f.wantText(log(), `"pvc"="data-db-3"`)
	f.wantText(log(), `"pvc"="data-db-4"`)
}

// With other ordinals, the new StatefulSet would scale the old pods away, and with whenScaled: Delete their PVCs too.
func TestReplacementKeepsTheOrdinalsOfOthers(t *testing.T) {
	f := newFixture(t)
	f.must(f.applyDatabase("1Gi"))
	old := f.stored(databaseYAML)
	f.patch(old, `{"spec":{"ordinals":{"start":3}}}`)
	f.wantStalled(f.applyDatabase("2Gi"), "Refused", "would start at the ordinal 0 instead of 3")
	f.wantUnchanged(old)

	err := f.apply(keep.With(f.object(databaseYAML, "1Gi", "2Gi", "replicas", "ordinals: {start: 3}, replicas"), keep.Replace))
	f.wantReplacementBegun(old, err)
}

// wantReplacementBegun checks an apply that replaces a StatefulSet. The garbage collector may or may not have released the old one yet.
func (f *fixture) wantReplacementBegun(old *unstructured.Unstructured, err error) {
	f.Helper()
	if _, reason, _ := keep.StateOf(err); reason != "ChildDeleting" {
		f.must(err)
	}
	if now := old.DeepCopy(); f.exists(now) && now.GetUID() == old.GetUID() {
		f.wantDeleting(now, true)
	}
}

func TestReplacementDropsTheOperatorsOwnOrdinals(t *testing.T) {
	f := newFixture(t)
	f.must(f.apply(keep.With(f.object(databaseYAML, "replicas", "ordinals: {start: 3}, replicas"), keep.Replace)))
	old := f.stored(databaseYAML)
	f.wantReplacementBegun(old, f.applyDatabase("2Gi"))
}
