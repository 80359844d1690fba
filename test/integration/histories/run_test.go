// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package histories

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/client"
)

// failures maps each symptom, such as "differs: spec.ports", to its detail.
type failures map[string]string

// run performs the writes of a history, and returns its failures. A symptom begins with one of:
//
//   - "deleted" or "refused": Apply deleted the child or failed, although Update would have worked.
//   - "not replaced": Apply failed, although it was allowed to replace the child.
//   - "differs": the child is not what Create gives.
//   - "written twice" or "written each time": a repeated Apply wrote again.
func (f *fixture) run(h history) failures {
	// Do all dry runs first, while no child occupies a node port.
	for _, s := range h.steps {
		if !f.isValid(h, s.choices) {
			return nil
		}
	}
	defer f.remove(h)

	r := &historyRun{fixture: f, history: h, failures: failures{}}
	for i := range h.steps {
		if !r.runStep(i) {
			break
		}
	}
	return r.failures
}

// historyRun is the state between the steps of a history.
type historyRun struct {
	*fixture
	history    history
	current    choices // what was last written
	beforeEdit object  // the operator's manifest before a person's edit; nil without an edit
	failures   failures
}

// runStep performs one write, and reports whether the history can continue.
func (r *historyRun) runStep(i int) bool {
	s := r.history.steps[i]
	switch s.writer {
	case byApply:
		return r.applyAndCheck(s.choices)
	case byEdit:
		return r.isUndoneByNextStep(i) && r.edit(s.choices)
	default:
		return r.writeWithoutApply(s.writer, s.choices)
	}
}

// isUndoneByNextStep reports whether step i lies between two writes of the same manifest. Shrinking
// can produce other edits, which are not tested.
func (r *historyRun) isUndoneByNextStep(i int) bool {
	steps := r.history.steps
	return i > 0 && i+1 < len(steps) && maps.Equal(r.current, steps[i+1].choices)
}

// edit changes the child as a person would, but only in fields that the operator sets. It reports
// whether the server has accepted that.
func (r *historyRun) edit(edited choices) bool {
	h := r.history
	r.beforeEdit = r.requestBody(h, h.manifest(r.current))

	isUnset := func(path string, _ int) bool { return h.fields[path][r.current[path]] == nil }
	edited = maps.Clone(edited)
	maps.DeleteFunc(edited, isUnset)
	return r.writeWithoutApply(byEdit, edited)
}

// writeWithoutApply sends a Create or an Update, and reports whether the server has accepted it.
func (r *historyRun) writeWithoutApply(w writer, desired choices) bool {
	before := r.stored(r.history)
	written := r.createOrUpdate(r.clientOf(w), r.history, before, r.current, desired)
	r.current = desired
	return written != nil
}

// applyAndCheck calls Apply, records its failures, and reports whether the history can continue.
func (r *historyRun) applyAndCheck(desired choices) bool {
	before := r.stored(r.history)
	want := r.dryRunCreate(r.history, desired)
	updateWorks := before == nil || r.updateWouldGive(want, before, desired)

	err := r.apply(r.history, desired)

	after := r.stored(r.history)
	r.checkOutcome(before, after, err, updateWorks)
	if err != nil {
		// The next step may undo the rejected change, if the child exists and nobody has edited it.
		return r.beforeEdit == nil && after != nil
	}

	r.current = desired
	fieldsMatch := r.checkFields(want, after, updateWorks)
	r.checkRepetition(desired, fieldsMatch)
	return true
}

// updateWouldGive reports whether an Update could turn the stored child into want. It makes dry runs
// of both usual ways: overwriting the whole object, and changing only the fields that differ.
func (r *historyRun) updateWouldGive(want, stored object, desired choices) bool {
	isWanted := func(updated object) bool {
		return updated != nil && len(differences(r.history, want, updated, r.beforeEdit)) == 0
	}
	if isWanted(r.dryRunOverwrite(r.history, desired)) {
		return true
	}

	dryRun := client.NewDryRunClient(r.clientOf(byOldRelease))
	return isWanted(r.createOrUpdate(dryRun, r.history, stored, r.current, desired))
}

// checkOutcome records a failure if Apply has deleted the child or returned an error without need.
func (r *historyRun) checkOutcome(before, after object, applyErr error, updateWorks bool) {
	wasDeleted := before != nil && (after == nil || after.GetUID() != before.GetUID())
	// Even with keep.Replace, Apply refuses some replacements of a StatefulSet on purpose.
	protectsData := applyErr != nil && strings.Contains(applyErr.Error(), "its pods and claims must stay")

	switch {
	case updateWorks && wasDeleted:
		r.failures["deleted: "+summarizeError(r.lastRejection)] = fmt.Sprint(r.lastRejection)
	case updateWorks && applyErr != nil:
		r.failures["refused: "+summarizeError(applyErr)] = applyErr.Error()
	case r.history.replace && applyErr != nil && !protectsData:
		r.failures["not replaced: "+summarizeError(applyErr)] = applyErr.Error()
	}
}

// checkFields records a failure for each field in which got differs from want, and reports whether
// all fields match.
func (r *historyRun) checkFields(want, got object, updateWorks bool) bool {
	wrongFields := differences(r.history, want, got, r.beforeEdit)
	for field, detail := range wrongFields {
		if slices.ContainsFunc(got.GetManagedFields(), isOldRelease) {
			field = "an old release's fields" // they all count as one symptom
		}
		if !updateWorks {
			detail += "; Update does no better"
		}
		r.failures["differs: "+field] = detail
	}
	return len(wrongFields) == 0
}

// checkRepetition records a failure if the same Apply writes again. A single further write does not
// count if checkFields has already found the child to be wrong.
func (r *historyRun) checkRepetition(desired choices, fieldsMatch bool) {
	secondWrote, changes := r.applyAgain(r.history, desired)
	if !secondWrote {
		return
	}

	thirdWrote, _ := r.applyAgain(r.history, desired)
	switch {
	case thirdWrote:
		r.failures["written each time: "+r.history.Kind] = changes
	case fieldsMatch:
		r.failures["written twice: "+changes] = ""
	}
}

// isOldRelease reports whether the operator has written the entry's fields with Create or Update.
func isOldRelease(e metav1.ManagedFieldsEntry) bool {
	return e.Manager == "operator" && e.Operation == metav1.ManagedFieldsOperationUpdate
}
