// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package histories

import (
	"flag"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
)

var (
	seed              = flag.Uint64("seed", 1, "the seed of the random histories")
	historiesPerField = flag.Int("histories", 2,
		"how many histories to try for each field of each kind, not counting those of its pods")
	kindPattern = flag.String("kinds", "", "a regular expression for the kinds")
)

// A history is a random sequence of writes of one child. After each Apply in a history:
//
//   - If an Update would have worked, Apply has succeeded without deleting the child (checkOutcome).
//   - The child equals what Create would give (checkFields).
//   - Repeating the Apply writes nothing (checkRepetition).
//
// The package comment says how to repeat a run.
func TestApplyDoesWhatCreateAndUpdateWould(t *testing.T) {
	t.Parallel()
	injectSidecars(t)
	selected := regexp.MustCompile(*kindPattern)

	var workers sync.WaitGroup
	for i, k := range readKinds() {
		if !selected.MatchString(k.Kind) {
			continue
		}
		// Each kind has its own generator, so that -kinds does not change its histories.
		random := rand.New(rand.NewPCG(*seed, uint64(i)))
		workers.Go(func() { checkKind(t, k, random) })
	}
	workers.Wait()
}

// checkKind runs the histories of one kind. It reduces each one that fails to the smallest history
// with the same symptom, and reports that unless accepted_test.go lists it.
func checkKind(t *testing.T, k *kind, random *rand.Rand) {
	f := newFixture(t.Context())
	seen := seenSymptoms{}

	for range historyCount(k) {
		h := k.generate(random, f.isValid)
		found := f.run(h)

		for _, symptom := range sortedKeys(found) {
			if seen.has(h, symptom) {
				continue
			}

			smallest, detail := f.shrink(h, symptom, found[symptom])
			seen.add(h, symptom)

			// Its other symptoms need not be shrunk again.
			for related := range f.run(smallest) {
				seen.add(smallest, related)
			}

			message := failureMessage(smallest, symptom, detail)
			if !isAccepted(message) {
				t.Error(message)
			}
		}
	}
}

// historyCount returns how many histories to try for a kind. The fields of pods do not count,
// because many kinds share them.
func historyCount(k *kind) int {
	isPodField := func(path string) bool { return strings.HasPrefix(shortPath(path), "pod.") }
	ownFields := slices.DeleteFunc(sortedKeys(k.fields), isPodField)
	return *historiesPerField * len(ownFields)
}

// seenSymptoms records the symptoms of each scenario, such as an upgrade or a rollback. Shrinking a
// history takes long, so it is done only for a new symptom.
type seenSymptoms map[string]bool

func (s seenSymptoms) add(h history, symptom string) { s[h.scenario()+symptom] = true }

// has reports whether the symptom was seen in the scenario of h, or in a history whose steps
// are all calls of Apply.
func (s seenSymptoms) has(h history, symptom string) bool {
	return s[h.scenario()+symptom] || s[symptom]
}
