// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package histories

import (
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/client"
)

var (
	seed              = flag.Uint64("seed", 1, "decides the histories")
	historiesPerField = flag.Int("histories", 2,
		"how many histories to try for each field of each kind, not counting those of its pods")
	kindPattern = flag.String("kinds", "", "a regular expression for the kinds")
)

// For random histories of each kind, Apply must give the child that Create would, succeed wherever
// Update would, and write nothing when it is repeated. The package comment says how to repeat a
// run.
func TestApplyDoesWhatCreateAndUpdateWould(t *testing.T) {
	t.Parallel()
	injectSidecars(t)

	var workers sync.WaitGroup
	for i, k := range readKinds() {
		if regexp.MustCompile(*kindPattern).MatchString(k.Kind) {
			workers.Go(func() { checkKind(t, k, rand.New(rand.NewPCG(*seed, uint64(i)))) })
		}
	}
	workers.Wait()
}

// checkKind runs the histories of one kind. It shrinks those that fail, and reports them unless the
// difference is a known one.
func checkKind(t *testing.T, k *kind, random *rand.Rand) {
	f := newFixture(t.Context())
	isValid := func(h history, c choices) bool { return f.dryRunCreate(h, c) != nil }
	isPodField := func(path string) bool { return strings.HasPrefix(shortPath(path), "pod.") }
	ownFields := slices.DeleteFunc(sortedKeys(k.fields), isPodField)
	shrunk := map[string]bool{} // shrinking takes long, so each symptom is shrunk once

	for range *historiesPerField * len(ownFields) {
		h := k.generate(random, isValid)
		found := f.run(h)

		for _, symptom := range sortedKeys(found) {
			if shrunk[symptom] || shrunk[h.scenario()+symptom] {
				continue
			}
			shrunk[h.scenario()+symptom] = true
			smallest, detail := f.shrink(h, symptom, found[symptom])
			for other := range f.run(smallest) {
				shrunk[smallest.scenario()+other] = true
			}

			message := fmt.Sprintf("%s | %s | %s", smallest.cause(symptom), smallest, detail)
			if !isAccepted(message) {
				t.Error(message)
			}
		}
	}
}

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
		if f.dryRunCreate(h, s.choices) == nil {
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
	beforeEdit object  // the operator's manifest, once a person has edited the child
	failures   failures
}

// runStep performs one write, and reports whether the history can continue.
func (r *historyRun) runStep(i int) bool {
	h, s := r.history, r.history.steps[i]
	before := r.stored(h)

	switch s.writer {
	case byApply:
		return r.applyAndCheck(before, s.choices)
	case byEdit:
		// An edit must lie between two writes of the same object, and only changes fields that the
		// operator sets.
		if i == 0 || i+1 == len(h.steps) || !maps.Equal(r.current, h.steps[i+1].choices) {
			return false
		}
		r.beforeEdit = r.requestBody(h, h.manifest(r.current))
		isUnset := func(path string, _ int) bool { return h.fields[path][r.current[path]] == nil }
		s.choices = maps.Clone(s.choices)
		maps.DeleteFunc(s.choices, isUnset)
	}

	written := r.createOrUpdate(r.clientOf(s.writer), h, before, r.current, s.choices)
	r.current = s.choices
	return written != nil
}

// applyAndCheck calls Apply, records its failures, and reports whether the history can continue.
func (r *historyRun) applyAndCheck(before object, desired choices) bool {
	h := r.history
	want := r.dryRunCreate(h, desired)
	isWanted := func(updated object) bool {
		return updated != nil && len(differences(h, want, updated, r.beforeEdit)) == 0
	}
	dryRun := client.NewDryRunClient(r.clientOf(byOldRelease))
	updateWorks := before == nil ||
		isWanted(r.dryRunOverwrite(h, desired)) ||
		isWanted(r.createOrUpdate(dryRun, h, before, r.current, desired))

	err := r.apply(h, desired)

	after := r.stored(h)
	wasDeleted := before != nil && (after == nil || after.GetUID() != before.GetUID())
	switch {
	case updateWorks && wasDeleted:
		r.failures["deleted: "+summarizeError(r.lastRejection)] = fmt.Sprint(r.lastRejection)
	case updateWorks && err != nil:
		r.failures["refused: "+summarizeError(err)] = err.Error()
	case h.replace && err != nil && !strings.Contains(err.Error(), "its pods and claims must stay"):
		r.failures["not replaced: "+summarizeError(err)] = err.Error()
	}
	if err != nil {
		return r.beforeEdit == nil && after != nil // the next step may undo the change
	}
	r.current = desired

	wrongFields := differences(h, want, after, r.beforeEdit)
	for field, detail := range wrongFields {
		if slices.ContainsFunc(after.GetManagedFields(), isOldRelease) {
			field = "an old release's fields"
		}
		if !updateWorks {
			detail += "; Update does no better"
		}
		r.failures["differs: "+field] = detail
	}

	if wrote, changes := r.applyAgain(h, desired); wrote {
		if wroteAgain, _ := r.applyAgain(h, desired); wroteAgain {
			r.failures["written each time: "+h.Kind] = changes
		} else if len(wrongFields) == 0 {
			r.failures["written twice: "+changes] = ""
		}
	}
	return true
}

// cause returns the first part of a failure message: the symptom, with the scenario and the fields
// that are left in the shrunk history.
func (h history) cause(symptom string) string {
	effect, _, _ := strings.Cut(symptom, ":")
	switch {
	case h.scenario() == "rollback ":
		return "after a rollback"
	case effect == "differs" && len(h.steps) == 1 && len(h.variedFields()) == 0:
		return effect + ": " + h.Kind + " as created"
	case effect == "differs" && !strings.Contains(symptom, ": an "): // "an empty object", "an old release"
		return h.scenario() + effect + ": " + shortPath(strings.Join(h.variedFields(), " "))
	}
	return h.scenario() + symptom
}

func isOldRelease(e metav1.ManagedFieldsEntry) bool {
	return e.Manager == "operator" && e.Operation == metav1.ManagedFieldsOperationUpdate
}

var (
	refusedField = regexp.MustCompile(`(?:invalid: \[?|object \(.*?\): )([^:]*): (\w+ ?\w*)`)
	nullObject   = regexp.MustCompile(`must be of type \w+: "null"`)
)

// summarizeError strips names, values and indexes from an error, so that rejections with the same
// cause give the same text.
func summarizeError(err error) string {
	if m := nullObject.FindString(fmt.Sprint(err)); m != "" {
		return m
	}
	if m := refusedField.FindStringSubmatch(fmt.Sprint(err)); m != nil {
		return shortPath(listIndexes.ReplaceAllString(m[1], "")) + " " + m[2]
	}
	return regexp.MustCompile(`history-\w+|\d+`).ReplaceAllString(fmt.Sprint(err), "")
}
