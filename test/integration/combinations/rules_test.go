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
				t.Run(fmt.Sprint(seed), func(t *testing.T) { compare(t, generate(seed)) })
			}
		})
	}
	running.Wait()
}

// compare checks that the rules block nothing that works without them.
func compare(t *testing.T, h history) {
	t.Logf("%+v", h)
	plain, ruled := play(t, h.withoutRules()), play(t, h)
	for i, spec := range h.Specs {
		if asksForRetain(ruled[i].err) || plain[i].err != nil {
			continue
		}
		if ruled[i].err != nil {
			t.Errorf("spec %d works without rules, but: %v", i, ruled[i].err)
		}
		for _, c := range spec {
			if ruled[i].versions[c.Name] == "" {
				t.Errorf("spec %d: %s exists only without rules", i, c.Name)
			}
		}
	}
}

// asksForRetain reports whether the author is told that a retained child and its holder are in different sets.
func asksForRetain(err error) bool {
	return err != nil && strings.Contains(err.Error(), "the rule Retain too")
}

// result is the state in which a spec ends.
type result struct {
	versions map[string]string
	err      error
}

// play brings each spec to rest, and deletes the owner. All the while, it checks that nothing retained is at risk.
func play(t *testing.T, h history) (results []result) {
	w, retained := newWorld(t, h), promises{}
	for i, spec := range h.Specs {
		var last result
		for tries := 0; ; tries++ {
			if tries == maxReconciles {
				t.Fatalf("spec %d does not come to rest: %v", i, last.err)
			}
			if slices.ContainsFunc(spec, func(c child) bool { return c.Name == "password" && c.Rules != nil }) {
				w.reconciles++ // a generated password differs each time
			}
			err := w.reconcile(spec)
			retained.update(w, spec, err)
			retained.check(w, fmt.Sprint("spec ", i))
			now := result{versions: w.versions(), err: err}
			atRest := tries > 0 && maps.Equal(now.versions, last.versions) && fmt.Sprint(err) == fmt.Sprint(last.err)
			last = now
			if atRest {
				break
			}
		}
		results = append(results, last)
	}
	w.owner.SetDeletionTimestamp(new(metav1.Now()))
	for _, set := range w.sets {
		err := set.Delete(t.Context(), live, w.owner)
		if _, reason, _ := keep.StateOf(err); err != nil && reason != "ChildDeleting" {
			t.Errorf("the clean-up fails: %v", err)
		}
	}
	retained.check(w, "the owner's deletion")
	return results
}

// promises has the children that were last passed with the rule Retain.
type promises map[string]promise

type promise struct {
	uid    types.UID
	holder string // is kept too; empty if the author was told otherwise
}

func (p promises) update(w *world, spec []child, err error) {
	for _, c := range spec {
		obj := w.stored(c.Name)
		_, promised := p[c.Name]
		switch {
		case !slices.Contains(c.Rules, keep.Retain):
			delete(p, c.Name)
		case obj != nil && asksForRetain(err) && !promised:
			p[c.Name] = promise{uid: obj.GetUID()}
		case obj != nil && !promised:
			p[c.Name] = promise{uid: obj.GetUID(), holder: candidates[c.Name].holder}
		}
	}
}

func (p promises) check(w *world, after string) {
	for name, promise := range p {
		for _, kept := range []string{name, promise.holder} {
			if kept == "" {
				continue
			}
			obj := w.stored(kept)
			switch {
			case obj == nil || obj.GetDeletionTimestamp() != nil || (kept == name && obj.GetUID() != promise.uid):
				w.Fatalf("%s is retained, but %s was deleted after %s", name, kept, after)
			case len(obj.GetOwnerReferences()) > 0:
				w.Fatalf("%s is retained, but the garbage collector would delete %s after %s", name, kept, after)
			}
		}
	}
}
