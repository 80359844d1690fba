// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package behaviour

import (
	"fmt"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/watch"
	coreapply "k8s.io/client-go/applyconfigurations/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// These cases call each verb of the client on a real API server, with controller-runtime and with
// Wherry. Each runs for a built-in and a custom kind as typed, unstructured and metadata-only
// objects.
//
// f.expectCall takes a label, the caller's object, the error of the call, and the expected result.
// It also records every field of that object and of the stored one, which must match outcomes.json.

const (
	labelJSON     = `{"metadata":{"labels":{"l":"1"}}}`
	finalizerJSON = `{"metadata":{"finalizers":["example.com/f"]}}`
)

func verbCases() (cases []testCase) {
	verbs := map[string]func(*verbFixture){
		"get":               checkGet,
		"list":              checkList,
		"create":            checkCreate,
		"update":            checkUpdate,
		"merge patch":       checkMergePatch,
		"strategic patch":   checkStrategicPatch,
		"raw patch":         checkRawPatch,
		"apply":             func(f *verbFixture) { checkApply(f, f.applyAsConfiguration) },
		"apply as a patch":  func(f *verbFixture) { checkApply(f, f.applyAsPatch) },
		"update the status": checkStatusUpdate,
		"patch the status":  checkStatusPatch,
		"delete":            checkDelete,
		"delete all of":     checkDeleteAllOf,
		"watch":             checkWatch,
	}
	for _, rep := range representations() {
		for verb, check := range verbs {
			if verb == "apply" && !rep.canApply {
				continue
			}
			c := testCase{area: "client", name: fmt.Sprintf("whole objects: %s (%s)", verb, rep.name)}
			c.run = func(t *testing.T, o *outcome) {
				if tried(func() { check(newVerbFixture(t, o, rep)) }) == "panic" {
					t.Error("panic after: ", o)
				}
			}
			if verb == "watch" && rep.metadataOnly { // the only difference between the libraries
				c.why = "the objects of a metadata watch have their kind"
			}
			cases = append(cases, c)
		}
	}
	return cases
}

// checkGet checks that a read replaces all of the caller's object, including local changes.
func checkGet(f *verbFixture) {
	obj, key := f.newObject(), objectKey(f.ns, "a")
	f.expectCall("absent", obj, f.client.Get(f.ctx, key, obj), failsNotFound)

	f.createAndGet()
	f.expectCall("present", obj, f.client.Get(f.ctx, key, obj), storedUnchanged)

	f.mergeJSON(obj, labelJSON, f.kind.status)
	f.expectCall("second call", obj, f.client.Get(f.ctx, key, obj), storedUnchanged)
}

// checkList reuses one list, so each call must replace the items and the token of the last.
func checkList(f *verbFixture) {
	list, inNamespace := f.newList(), client.InNamespace(f.ns)
	f.expectList("empty", list, f.client.List(f.ctx, list, inNamespace), "[]")

	f.createAndGet(labelJSON)
	unlabeled := f.newUnstructured(`{"metadata":{"name":"b"}}`)
	_, err := f.direct.Create(f.ctx, unlabeled, metav1.CreateOptions{FieldManager: "other"})
	must(f.t, err)

	err = f.client.List(f.ctx, list, inNamespace, client.MatchingLabels{"l": "1"})
	f.expectList("by label", list, err, "[a]")

	err = f.client.List(f.ctx, list, inNamespace, client.Limit(1))
	f.expectList("first page", list, err, "[a]")
	err = f.client.List(f.ctx, list, inNamespace, client.Limit(1), client.Continue(list.GetContinue()))
	f.expectList("last page", list, err, "[b]")

	err = f.client.List(f.ctx, list, inNamespace, client.MatchingFields{"metadata.name": "c"})
	f.expectList("no match", list, err, "[]")
}

// expectFullWrite is expectCall for Create and Update, which refuse metadata-only objects.
func (f *verbFixture) expectFullWrite(label string, obj client.Object, err error, want callResult) {
	f.t.Helper()
	if f.metadataOnly {
		want = failsInClient
	}
	f.expectCall(label, obj, err, want)
}

// checkCreate checks that a dry run stores nothing, and that a name can be used only once.
func checkCreate(f *verbFixture) {
	obj := f.newObject()
	f.expectFullWrite("empty, dry run", obj, f.client.Create(f.ctx, obj, client.DryRunAll), storedAbsent)

	obj = f.newObject(f.kind.spec, f.kind.status) // the server drops the status
	f.expectFullWrite("new", obj, f.client.Create(f.ctx, obj), storedChanged)

	obj = f.newObject(labelJSON)
	f.expectFullWrite("second call", obj, f.client.Create(f.ctx, obj), failsAlreadyExists)
}

// checkUpdate checks that an update replaces all but the status, unless its version is outdated.
func checkUpdate(f *verbFixture) {
	obj := f.createAndGet()
	firstVersion := obj.GetResourceVersion()
	f.expectFullWrite("unchanged", obj, f.client.Update(f.ctx, obj), storedUnchanged)

	f.mergeJSON(obj, f.kind.otherSpec, f.kind.status) // the server drops the status
	f.expectFullWrite("changed", obj, f.client.Update(f.ctx, obj), storedChanged)

	f.mergeJSON(obj, labelJSON)
	f.expectFullWrite("dry run", obj, f.client.Update(f.ctx, obj, client.DryRunAll), storedUnchanged)
	f.expectFullWrite("second call", obj, f.client.Update(f.ctx, obj), storedChanged)

	currentVersion := obj.GetResourceVersion()
	obj.SetResourceVersion(firstVersion)
	f.expectFullWrite("old version", obj, f.client.Update(f.ctx, obj), failsConflict)

	obj = f.newObject() // removes the spec and the label
	obj.SetResourceVersion(currentVersion)
	f.expectFullWrite("empty", obj, f.client.Update(f.ctx, obj), storedChanged)
}

func checkMergePatch(f *verbFixture) {
	checkComputedPatch(f, client.MergeFrom, acceptedPatches)
}

func checkStrategicPatch(f *verbFixture) {
	want := acceptedPatches
	if f.kind == customKind { // the server supports this type of patch only for built-in kinds
		want = patchResults{empty: failsMediaType, change: failsMediaType, dryRun: failsMediaType}
	}
	if _, ok := f.newObject().(runtime.Unstructured); ok { // no struct tags say how to merge a change
		want.change, want.dryRun = failsInClient, failsInClient
	}
	checkComputedPatch(f, func(from client.Object) client.Patch { return client.StrategicMergeFrom(from) }, want)
}

type patchResults struct{ empty, change, dryRun callResult }

var acceptedPatches = patchResults{empty: storedUnchanged, change: storedChanged, dryRun: storedUnchanged}

// checkComputedPatch checks a patch that is the difference between two objects.
func checkComputedPatch(f *verbFixture, patchFrom func(client.Object) client.Patch, want patchResults) {
	obj := f.createAndGet(labelJSON)
	expectPatch := func(label string, change func(), want callResult, opts ...client.PatchOption) {
		before := obj.DeepCopyObject().(client.Object)
		change()
		f.expectCall(label, obj, f.client.Patch(f.ctx, obj, patchFrom(before), opts...), want)
	}

	expectPatch("unchanged", func() {}, want.empty)
	expectPatch("changed", func() { f.mergeJSON(obj, finalizerJSON, f.kind.otherSpec) }, want.change)
	expectPatch("second call", func() { obj.SetLabels(nil) }, want.change)
	expectPatch("dry run", func() { f.mergeJSON(obj, labelJSON) }, want.dryRun, client.DryRunAll)
}

// checkRawPatch checks the patches that the client sends without computing a difference.
func checkRawPatch(f *verbFixture) {
	obj := f.newObject()
	f.expectCall("absent", obj, f.client.Patch(f.ctx, obj, mergePatch(labelJSON)), failsNotFound)

	f.createAndGet()
	f.expectCall("empty", obj, f.client.Patch(f.ctx, obj, mergePatch(`{}`)), storedUnchanged)
	f.expectCall("changed", obj, f.client.Patch(f.ctx, obj, mergePatch(f.kind.otherSpec)), storedChanged)

	removeSpec := client.RawPatch(types.JSONPatchType, []byte(`[{"op":"remove","path":"/spec"}]`))
	f.expectCall("JSON patch", obj, f.client.Patch(f.ctx, obj, removeSpec), storedChanged)

	f.mergeJSON(obj, labelJSON)
	f.expectCall("whole object", obj, f.client.Patch(f.ctx, obj, client.Merge), storedChanged)
}

// applyStep is one server-side apply. The field owner is "me" unless opts has another.
type applyStep struct {
	label    string
	send     []string // JSON fragments
	toStatus bool
	opts     client.ApplyOptions
	want     callResult
}

// checkApply runs a series of applies on one object. apply returns the value that has received the
// response.
func checkApply(f *verbFixture, apply func(applyStep) (any, error)) {
	dryRun := client.ApplyOptions{DryRun: []string{metav1.DryRunAll}}
	asOther := client.ApplyOptions{FieldManager: "other"}
	forceAsOther := client.ApplyOptions{FieldManager: "other", Force: new(true)}
	for _, step := range []applyStep{
		{label: "dry run", send: []string{f.kind.spec}, opts: dryRun, want: storedAbsent},
		{label: "new", send: []string{f.kind.spec, labelJSON}, want: storedChanged},
		{label: "unchanged", send: []string{f.kind.spec, labelJSON}, want: storedUnchanged},
		{label: "changed", send: []string{f.kind.otherSpec}, want: storedChanged},
		{label: "another owner", send: []string{f.kind.spec}, opts: asOther, want: failsConflict},
		{label: "by force", send: []string{f.kind.spec}, opts: forceAsOther, want: storedChanged},
		{label: "status", send: []string{f.kind.status}, toStatus: true, want: storedChanged},
		{label: "empty", opts: client.ApplyOptions{FieldManager: "third"}, want: storedUnchanged},
	} {
		response, err := apply(step)
		f.expectCall(step.label, response, err, step.want)
	}
}

// applyAsPatch sends a step with Patch.
func (f *verbFixture) applyAsPatch(step applyStep) (any, error) {
	data, err := f.newUnstructured(step.send...).MarshalJSON()
	must(f.t, err)
	obj, patch := f.newObject(), client.RawPatch(types.ApplyPatchType, data)
	opts := client.PatchOptions{DryRun: step.opts.DryRun, Force: step.opts.Force, FieldManager: step.opts.FieldManager}

	if step.toStatus {
		return obj, f.client.Status().Patch(f.ctx, obj, patch, &client.SubResourcePatchOptions{PatchOptions: opts})
	}
	return obj, f.client.Patch(f.ctx, obj, patch, &opts)
}

// applyAsConfiguration sends a step with Apply, in the type that corresponds to the fixture's
// objects.
func (f *verbFixture) applyAsConfiguration(step applyStep) (any, error) {
	manifest := f.newUnstructured(step.send...)
	config := client.ApplyConfigurationFromUnstructured(manifest)
	switch f.newObject().(type) {
	case *corev1.ResourceQuota:
		config = &coreapply.ResourceQuotaApplyConfiguration{}
		must(f.t, runtime.DefaultUnstructuredConverter.FromUnstructured(manifest.Object, config))
	case *pointerWrapper:
		config = &pointerWrapper{Unstructured: manifest, own: "kept"}
	}

	if step.toStatus {
		return config, f.client.Status().Apply(f.ctx, config, &client.SubResourceApplyOptions{ApplyOptions: step.opts})
	}
	return config, f.client.Apply(f.ctx, config, &step.opts)
}

// checkStatusUpdate checks that an update of the status does not store the spec.
func checkStatusUpdate(f *verbFixture) {
	obj := f.createAndGet()
	f.expectFullWrite("unchanged", obj, f.client.Status().Update(f.ctx, obj), storedUnchanged)

	f.mergeJSON(obj, f.kind.status)
	f.expectFullWrite("dry run", obj, f.client.Status().Update(f.ctx, obj, client.DryRunAll), storedUnchanged)

	f.mergeJSON(obj, f.kind.otherSpec) // the server stores the status, and ignores this
	f.expectFullWrite("changed", obj, f.client.Status().Update(f.ctx, obj), storedChanged)
	f.expectFullWrite("second call", obj, f.client.Status().Update(f.ctx, obj), storedUnchanged)
}

// checkStatusPatch checks that a patch of the status does not store the spec.
func checkStatusPatch(f *verbFixture) {
	obj := f.createAndGet()
	computed := client.MergeFrom(obj.DeepCopyObject().(client.Object))
	raw := mergePatch(f.kind.status)
	f.expectCall("unchanged", obj, f.client.Status().Patch(f.ctx, obj, computed), storedUnchanged)
	f.expectCall("dry run", obj, f.client.Status().Patch(f.ctx, obj, raw, client.DryRunAll), storedUnchanged)

	// The dry run has left the new status in obj, so the computed patch stores it. A metadata-only
	// object cannot hold a status, so there it is the raw patch.
	wantComputed, wantRaw := storedChanged, storedUnchanged
	if f.metadataOnly {
		wantComputed, wantRaw = storedUnchanged, storedChanged
	}
	f.mergeJSON(obj, f.kind.otherSpec) // the server ignores this
	f.expectCall("changed", obj, f.client.Status().Patch(f.ctx, obj, computed), wantComputed)
	f.expectCall("second call", obj, f.client.Status().Patch(f.ctx, obj, raw), wantRaw)
}

// checkDelete deletes an object with a finalizer, and then one without.
func checkDelete(f *verbFixture) {
	obj := f.createAndGet(finalizerJSON)
	f.expectCall("dry run", obj, f.client.Delete(f.ctx, obj, client.DryRunAll), storedUnchanged)
	f.expectCall("with a finalizer", obj, f.client.Delete(f.ctx, obj), storedChanged)
	f.expectCall("second call", obj, f.client.Delete(f.ctx, obj), storedUnchanged)

	removeFinalizers := mergePatch(`{"metadata":{"finalizers":null}}`)
	f.expectCall("last finalizer", obj, f.client.Patch(f.ctx, obj, removeFinalizers), storedAbsent)
	f.expectCall("absent", obj, f.client.Delete(f.ctx, obj), failsNotFound)

	obj = f.createAndGet()
	f.expectCall("at once", obj, f.client.Delete(f.ctx, obj), storedAbsent)
}

// checkDeleteAllOf checks that selectors and dry runs apply, and that no match is not an error.
func checkDeleteAllOf(f *verbFixture) {
	obj, inNamespace := f.createAndGet(labelJSON), client.InNamespace(f.ns)
	itsLabel, otherLabel := client.MatchingLabels{"l": "1"}, client.MatchingLabels{"l": "2"}

	f.expectCall("no match", obj, f.client.DeleteAllOf(f.ctx, obj, inNamespace, otherLabel), storedUnchanged)
	f.expectCall("dry run", obj, f.client.DeleteAllOf(f.ctx, obj, inNamespace, client.DryRunAll), storedUnchanged)
	f.expectCall("match", obj, f.client.DeleteAllOf(f.ctx, obj, inNamespace, itsLabel), storedAbsent)
	f.expectCall("second call", obj, f.client.DeleteAllOf(f.ctx, obj, inNamespace), storedAbsent)
}

// checkWatch checks that each write causes one event, and records its object and Go type.
func checkWatch(f *verbFixture) {
	fromAnyVersion := &client.ListOptions{Raw: &metav1.ListOptions{ResourceVersion: "0"}}
	events, err := f.client.Watch(f.ctx, f.newList(), client.InNamespace(f.ns), fromAnyVersion)
	must(f.t, err)
	defer events.Stop()
	expectEvent := func(wantType watch.EventType, want callResult) {
		select {
		case got := <-events.ResultChan():
			if got.Type != wantType {
				f.t.Errorf("got the event %s, want %s", got.Type, wantType)
			}
			f.expectCall(fmt.Sprintf("%s %T", got.Type, got.Object), got.Object, nil, want)
		case <-time.After(timeout):
			f.t.Fatalf("got no event, want %s", wantType)
		}
	}

	obj := f.createAndGet()
	expectEvent(watch.Added, storedUnchanged) // since createAndGet

	must(f.t, f.client.Patch(f.ctx, obj, mergePatch(labelJSON)))
	expectEvent(watch.Modified, storedChanged)

	must(f.t, f.client.Delete(f.ctx, obj))
	expectEvent(watch.Deleted, storedAbsent)
}
