// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package combinations

import (
	"flag"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/wherry-dev/wherry/controller/keep"
)

var (
	firstSeed = flag.Uint64("seed", 1, "the first seed")
	seeds     = flag.Uint64("seeds", 0, "how many seeds to try; 0 means 60, or 30 with -short")
)

const (
	workers       = 12 // a history mostly waits
	maxReconciles = 10 // for one spec
)

// Each seed generates three successive lists of children with random rules, such as Retain and
// Once. No combination of rules may block a child, or put a retained one at risk. To repeat a
// subtest, pass -args -seed=NAME -seeds=1.
func TestRulesWorkTogether(t *testing.T) {
	count := *seeds
	switch {
	case count > 0:
	case testing.Short():
		count = 30
	default:
		count = 60
	}

	var running sync.WaitGroup
	for worker := range uint64(workers) {
		running.Go(func() {
			for seed := *firstSeed + worker; seed < *firstSeed+count; seed += workers {
				t.Run(fmt.Sprint(seed), func(t *testing.T) { checkRulesBlockNothing(t, generate(seed)) })
			}
		})
	}
	running.Wait()
}

// checkRulesBlockNothing checks that the rules block nothing that works without them.
func checkRulesBlockNothing(t *testing.T, h history) {
	t.Logf("%+v", h)
	withoutRules, withRules := runHistory(t, h.withoutRules()), runHistory(t, h)

	for i, spec := range h.Specs {
		if asksForRetain(withRules[i].err) || withoutRules[i].err != nil {
			continue
		}
		if withRules[i].err != nil {
			t.Errorf("spec %d works without rules, but: %v", i, withRules[i].err)
		}
		for _, c := range spec {
			if withRules[i].versions[c.Name] == "" {
				t.Errorf("spec %d: %s exists only without rules", i, c.Name)
			}
		}
	}
}

// asksForRetain reports whether err is the one error that rules may cause: a retained child and its
// Namespace or CRD are in different sets, so the latter needs Retain too.
func asksForRetain(err error) bool {
	return err != nil && strings.Contains(err.Error(), "the rule Retain too")
}

// result is the state in which a spec ends.
type result struct {
	versions map[string]string // the resourceVersions of the children that exist
	err      error
}

// runHistory reconciles each spec until nothing changes, and then cleans up as for a deleted owner.
// All the while, it checks that no retained child is at risk.
func runHistory(t *testing.T, h history) (results []result) {
	f, retained := newFixture(t, h), retainedChildren{}
	for i, spec := range h.Specs {
		results = append(results, reconcileUntilStable(f, fmt.Sprint("spec ", i), spec, retained))
	}

	f.owner.SetDeletionTimestamp(new(metav1.Now()))
	for _, set := range f.sets {
		err := set.Delete(t.Context(), live, f.owner)
		if _, reason, _ := keep.StateOf(err); err != nil && reason != "ChildDeleting" {
			t.Errorf("the clean-up fails: %v", err)
		}
	}
	retained.check(f, "the owner's deletion")
	return results
}

// reconcileUntilStable returns once two reconciles in a row have the same result.
func reconcileUntilStable(f *fixture, what string, spec []child, retained retainedChildren) result {
	// Only a password with rules is generated anew each time. Without them, it would never be
	// stable.
	generatesPassword := slices.ContainsFunc(spec, func(c child) bool {
		return c.Name == "password" && c.Rules != nil
	})

	var last result
	for attempt := range maxReconciles {
		if generatesPassword {
			f.passwordVersion++
		}
		err := f.reconcile(spec)

		retained.update(f, spec, err)
		retained.check(f, what)

		now := result{versions: f.versions(), err: err}
		sameError := fmt.Sprint(now.err) == fmt.Sprint(last.err)
		if attempt > 0 && sameError && maps.Equal(now.versions, last.versions) {
			return now
		}
		last = now
	}
	f.Fatalf("%s still changes after %d reconciles: %v", what, maxReconciles, last.err)
	return last
}

// retainedChildren has the children that were last applied with the rule Retain, by name.
type retainedChildren map[string]retainedChild

type retainedChild struct {
	uid       types.UID
	container string // its Namespace or CRD, which must stay too; empty if Apply asked for Retain
}

// update records which children are retained after a reconcile that returned err.
func (r retainedChildren) update(f *fixture, spec []child, err error) {
	for _, c := range spec {
		obj := f.stored(c.Name)
		_, known := r[c.Name]
		switch {
		case !slices.Contains(c.Rules, keep.Retain):
			delete(r, c.Name)
		case obj != nil && asksForRetain(err) && !known:
			r[c.Name] = retainedChild{uid: obj.GetUID()}
		case obj != nil && !known:
			r[c.Name] = retainedChild{uid: obj.GetUID(), container: candidates[c.Name].container}
		}
	}
}

// check ends the test if a retained child or its container is deleted, replaced, or has an owner.
func (r retainedChildren) check(f *fixture, after string) {
	for name, want := range r {
		for _, kept := range []string{name, want.container} {
			if kept == "" {
				continue
			}
			obj := f.stored(kept)
			switch {
			case obj != nil && kept == name && obj.GetUID() != want.uid:
				f.Fatalf("%s is retained, but was replaced after %s", name, after)
			case obj == nil || obj.GetDeletionTimestamp() != nil:
				f.Fatalf("%s is retained, but %s was deleted after %s", name, kept, after)
			case len(obj.GetOwnerReferences()) > 0:
				f.Fatalf("%s is retained, but the garbage collector would delete %s after %s",
					name, kept, after)
			}
		}
	}
}
