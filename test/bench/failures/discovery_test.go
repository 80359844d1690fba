// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package failures

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/runtime/schema"
)

// This file has the discovery workload of TestNeverWorse. A workload asserts nothing itself. It
// records when it reaches its goals, and the test fails if Wherry is later than controller-runtime.

// lookups asks the RESTMapper for one kind after the other. The goal of each lookup is the right
// answer: a mapping if the server has the kind, and a NoMatch error if it does not.
type lookups []lookup

type lookup struct {
	At      time.Duration // since the start of the run
	Kind    schema.GroupVersionKind
	By      lookupMethod
	Install bool // the kind is installed just before the lookup, if the server lacks it
}

// A lookupMethod is what the caller passes to the RESTMapper.
type lookupMethod string

const (
	byKindAndVersion lookupMethod = "kind and version"
	byKind           lookupMethod = "kind"
	byResource       lookupMethod = "resource"
)

// A value that is listed several times is picked more often.
var discoveryKind = workloadKind{
	generate:       randomLookups,
	length:         4 * time.Minute,
	faultTargets:   []requestClass{anyRequest, rootDiscovery, groupDiscovery, otherDiscovery},
	objectCounts:   []int{1},
	clientTimeouts: []time.Duration{noTimeout, noTimeout, 2 * time.Second, 30 * time.Second},
}

func randomLookups(g generator) workload {
	all := randomSlice(g, between{1, 6}, func() lookup {
		return lookup{
			At:      g.startTime(),
			By:      pick(g, byKindAndVersion, byKindAndVersion, byKind, byResource),
			Install: g.oneIn(3),
			Kind:    g.kindToLookUp(),
		}
	})
	slices.SortFunc(all, func(a, b lookup) int { return cmp.Compare(a.At, b.At) })
	return lookups(all)
}

// kindToLookUp returns a built-in kind, or a custom kind that the server lacks at the start.
func (g generator) kindToLookUp() schema.GroupVersionKind {
	const existingGroup, newGroup = "events.k8s.io", "new.example"
	anyCustomKind := schema.GroupVersionKind{
		Group:   pick(g, existingGroup, newGroup),
		Version: "v1",
		Kind:    pick(g, "Widget", "Gadget"),
	}
	// One fixed kind makes it likely that a script asks for the same custom kind twice.
	widget := schema.GroupVersionKind{Group: newGroup, Version: "v1", Kind: "Widget"}
	return pick(g, kinds[configMaps], kinds[leases], anyCustomKind, widget)
}

func (w lookups) run(r *run) {
	p := r.newProgram(withoutElection)
	r.startManager(p)

	for i, l := range w {
		if !sleep(r.ctx, l.At-r.now()) {
			return
		}
		exists := l.prepareServer(r.server)

		goal := fmt.Sprintf("lookup %d is right that %s exists: %t", i, l.Kind.GroupKind(), exists)
		r.pollForGoal(goal, pollPeriod, func() bool {
			err := l.ask(p.GetRESTMapper())
			if exists {
				return err == nil
			}
			return meta.IsNoMatchError(err)
		})
	}
}

// prepareServer installs the kind if l.Install is set, and reports whether the server has it.
func (l lookup) prepareServer(s *server) (exists bool) {
	s.locked(func() {
		exists = slices.Contains(s.installed, l.Kind)
		if !exists && l.Install {
			s.installed = append(s.installed, l.Kind)
			exists = true
		}
	})
	return exists
}

func (l lookup) ask(mapper meta.RESTMapper) (err error) {
	switch l.By {
	case byKindAndVersion:
		_, err = mapper.RESTMapping(l.Kind.GroupKind(), l.Kind.Version)
	case byKind:
		_, err = mapper.RESTMapping(l.Kind.GroupKind())
	case byResource:
		_, err = mapper.KindFor(l.Kind.GroupVersion().WithResource(plural(l.Kind.Kind)))
	}
	return err
}
