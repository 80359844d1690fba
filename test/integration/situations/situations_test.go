// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package situations_test

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/wherry-dev/wherry/client"
)

// situation is something that happens to operators in real clusters. TestSituations puts each
// reconciler into each situation. Most tests begin with deploy, which starts the operator and waits
// until an object named "one" works.
type situation string

const (
	workers           situation = "workers"
	restore           situation = "restore"
	edit              situation = "edit"
	foreground        situation = "foreground"
	namespaceDeletion situation = "namespace"
	restricted        situation = "restricted"
	malformed         situation = "malformed"
)

// columns has the usual test of each situation. Leaked Secrets need no test of their own, because
// every test ends with expectNoLeakOrPanic.
var columns = []struct {
	situation situation
	test      func(*fixture)
}{
	{workers, twoObjectsAtOnce},
	{restore, restoreFromBackup},
	{edit, editChildren},
	{foreground, deleteInForeground},
	{namespaceDeletion, deleteWithNamespace},
	{restricted, restrictNamespace},
	{malformed, addMalformedObjects},
}

// overlappingWriteDelay delays each write, so that all workers have read before the first one
// writes.
const overlappingWriteDelay = 200 * time.Millisecond

// Two objects that are reconciled concurrently must both work. They differ only in their names, so
// they use the same Secret, pods or ConfigMap.
func twoObjectsAtOnce(f *fixture) {
	f.createPrerequisites()
	f.createValid("one", "two")
	f.writeDelay = overlappingWriteDelay
	f.startOperator()

	f.awaitWorking("one", "two")
}

// After a restore, objects have new UIDs and no owners. The reconciler must adopt its children
// again, without replacing them or changing their data.
func restoreFromBackup(f *fixture) {
	f.deploy()

	backup, restored := f.loseAndRestore()

	f.awaitWorking("one")
	for i, saved := range backup {
		f.eventually(describe(saved)+" is taken back as it was", func() error {
			now := f.mustRead(saved)
			wantsOwner := metav1.GetControllerOf(saved) != nil && !f.ruleFor("one", saved).staysUnowned
			if err := checkEqual("has an owner", metav1.GetControllerOf(now) != nil, wantsOwner); err != nil {
				return err
			}
			f.must(checkEqual("the UID of "+describe(saved), now.GetUID(), restored[i].GetUID()))
			return checkEqual("the data", now.Object["data"], saved.Object["data"])
		})
	}
}

// loseAndRestore deletes the namespace while the operator is down, and restores it from a backup.
// It returns the saved objects and their restored copies, in the same order.
func (f *fixture) loseAndRestore() (backup, restored []*object) {
	f.stopOperator()

	// Back up the namespace.
	backup = f.childrenOf("one")
	for _, obj := range f.created {
		if obj.GetNamespace() == f.namespace {
			backup = append(backup, f.mustRead(obj))
		}
	}

	// Lose it.
	for _, obj := range backup {
		f.patch(obj.DeepCopy(), `{"metadata":{"finalizers":null}}`) // a disaster runs no clean-up
	}
	f.deleteAndWait(f.namespaceObject())

	// Restore it.
	f.must(f.live.Create(f.Context(), f.namespaceObject()))
	for _, saved := range backup {
		obj := asRestored(saved)
		f.must(f.live.Create(f.Context(), obj))
		restored = append(restored, obj)
	}
	f.startOperator()
	return backup, restored
}

// asRestored returns what a backup tool creates: no UID, owner, status or allocated value.
func asRestored(saved *object) *object {
	obj := saved.DeepCopy()

	// The parts of a path are separated by spaces, because keys can contain dots.
	dropped := []string{
		"status",
		"metadata uid",
		"metadata resourceVersion",
		"metadata ownerReferences",
		"metadata managedFields",
		"spec clusterIP",
		"spec clusterIPs",
		"spec volumeName",
		"metadata annotations pv.kubernetes.io/bind-completed",
	}
	if fieldText(obj, "spec", "clusterIP") == "None" { // a headless Service stays headless
		dropped = slices.DeleteFunc(dropped, func(path string) bool { return path == "spec clusterIP" })
	}
	if obj.GetKind() == "Job" {
		const labels = "spec template metadata labels "
		dropped = append(dropped, "spec selector", labels+"controller-uid",
			labels+"batch.kubernetes.io/controller-uid")
	}
	for _, path := range dropped {
		unstructured.RemoveNestedField(obj.Object, strings.Fields(path)...)
	}
	return obj
}

// The reconciler must undo manual edits of its children.
func editChildren(f *fixture) {
	f.deploy()
	edited := slices.DeleteFunc(f.childrenOf("one"), func(obj *object) bool {
		return f.ruleFor("one", obj).keepsEdits
	})
	if len(edited) == 0 {
		f.Fatal("there is no child to edit: give the row its own test for this situation")
	}

	content := func(obj *object) []any { return []any{obj.Object["spec"], obj.Object["data"]} }
	for _, before := range edited {
		for _, patch := range editsOf(before) {
			obj := before.DeepCopy()
			f.patch(obj, patch)
			if reflect.DeepEqual(content(obj), content(before)) {
				f.Fatalf("%s does not change %s", patch, describe(obj))
			}

			f.eventually(patch+" is undone", func() error {
				return checkEqual(describe(obj), content(f.mustRead(obj)), content(before))
			})
		}
	}
	f.awaitWorking("one")
}

// editsOf returns patches that change or empty an object.
func editsOf(obj *object) []string {
	switch obj.GetKind() {
	case "Deployment", "StatefulSet":
		return []string{
			`[{"op":"replace","path":"/spec/template/spec/containers/0/image","value":"example.com/edited"}]`,
		}
	case "Service":
		return []string{`{"spec":{"selector":{"edited":"true"}}}`, `{"spec":{"selector":null}}`}
	}
	patches := []string{`{"data":null}`}
	data, _ := obj.Object["data"].(map[string]any)
	for key := range data {
		patches = append(patches, fmt.Sprintf(`{"data":{%q:"edit"}}`, key)) // also valid as base64
	}
	return patches
}

// expectEditsUndone returns a test that sends each patch to an object, and waits until "one" works
// again. It replaces editChildren where the reconciler writes to objects other than its children.
func expectEditsUndone(kind, name string, patches ...string) func(*fixture) {
	return func(f *fixture) {
		f.deploy()
		for _, patch := range patches {
			f.patch(f.objectNamed(kind, name), patch)
			f.awaitWorking("one")
		}
	}
}

// A foreground deletion must finish, and delete all children but the retained ones.
func deleteInForeground(f *fixture) {
	f.deploy()
	children := f.childrenOf("one")

	f.deleteAndWait(f.validObject("one"), client.PropagationPolicy(metav1.DeletePropagationForeground))

	for _, obj := range children {
		if f.ruleFor("one", obj).isRetained {
			f.must(checkEqual("the deletionTimestamp of "+describe(obj),
				f.mustRead(obj).GetDeletionTimestamp(), nil))
		} else {
			f.awaitGone(obj)
		}
	}
	f.awaitCleanUp("one")
}

// No finalizer may block the deletion of the namespace, and the clean-up must still happen.
func deleteWithNamespace(f *fixture) {
	f.deploy()

	f.deleteAndWait(f.namespaceObject())

	f.awaitCleanUp("one")
}

// The reconciler's pods must be accepted under the restricted Pod Security level and a quota.
func restrictNamespace(f *fixture) {
	f.patch(f.namespaceObject(), `{"metadata":{"labels":{"pod-security.kubernetes.io/enforce":"restricted"}}}`)
	f.create(`{kind: ResourceQuota, metadata: {name: usual},
		spec: {hard: {requests.cpu: 20, requests.memory: 20Gi, limits.cpu: 20, limits.memory: 20Gi}}}`)
	f.eventually("the quota is counted", func() error {
		return f.checkField("ResourceQuota", "usual", "status/used/limits.cpu", "0")
	})

	// Wait until both are enforced: a pod that satisfies only one is rejected by the other.
	rejections := map[string]string{resources: "violates PodSecurity", securityContext: "failed quota"}
	for only, rejection := range rejections {
		f.eventually("the namespace rejects a pod with "+rejection, func() error {
			pod := f.parse(`{kind: Pod, metadata: {name: probe},
				spec: {containers: [{name: main, image: main, ` + only + `}]}}`)
			err := f.live.Create(f.Context(), pod, client.DryRunAll)
			if !strings.Contains(fmt.Sprint(err), rejection) {
				return fmt.Errorf("the error is %v", err)
			}
			return nil
		})
	}

	f.deploy()
}

// Malformed objects must not hold up valid ones, and must be deletable. Those whose names begin
// with "bad" must also report Ready=False.
func addMalformedObjects(f *fixture) {
	if len(f.row.malformed) == 0 {
		f.Fatal("the row has no malformed object")
	}
	f.createPrerequisites()
	all := f.create(f.row.malformed...)
	f.createValid("one")
	f.startOperator()

	f.awaitWorking("one")
	for _, obj := range all {
		if strings.HasPrefix(obj.GetName(), "bad") {
			f.eventually(describe(obj)+" reports its problem", func() error {
				return f.checkReady(obj, "status", "False")
			})
		}
	}

	// An object that is created after the failures works too.
	f.createValid("two")
	f.awaitWorking("one", "two")
	f.expectNoLeakOrPanic()

	// Each object goes before the Secret that it uses, whose absence would skip the clean-up.
	for _, obj := range slices.Backward(all) {
		f.deleteAndWait(obj)
	}
}
