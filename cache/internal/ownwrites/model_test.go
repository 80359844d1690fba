// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package ownwrites_test

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/wherry-dev/wherry/cache/internal/ownwrites"
)

// The sources from which a read can get its result, in the order in which it tries them.
const fromStore, fromEarlierList, fromServer = "the store", "an earlier list", "the server"

var objectNames = []string{"x", "y"}

// TestLedgerModel simulates an API server, a cache whose store lags behind it, and a process that
// reads and writes two objects. It interleaves their steps at random, and checks two rules:
//   - No read returns an older state than a write or read that had finished before it began.
//   - A store that has caught up satisfies every read, and leaves the ledger empty.
//
// The seeds are fixed, so running the test again repeats a failure.
func TestLedgerModel(t *testing.T) {
	const stepsPerSeed = 80
	seeds := uint64(3000)
	if testing.Short() {
		seeds = 750
	}

	readsBySource := map[string]int{}
	for seed := range seeds {
		sim := newSimulation(t, seed, readsBySource)
		for range stepsPerSeed {
			sim.takeRandomStep()
		}
		for len(sim.scheduled) > 0 {
			sim.runScheduledStep()
		}
		sim.catchUpAndCheck()
	}

	// The simulation proves little unless it exercises every source.
	for _, source := range []string{fromStore, fromEarlierList, fromServer} {
		if got := readsBySource[source]; got < 100 {
			t.Errorf("%s answered %d reads, want at least 100", source, got)
		}
	}
}

// serverState holds the server's objects at one version, by name.
type serverState map[string]metav1.Object

// simulation is the run of one seed. Instead of using goroutines, each call schedules its next
// step.
type simulation struct {
	t      *testing.T
	random *rand.Rand
	ledger *ownwrites.Ledger

	history      []serverState  // indexed by resourceVersion
	storeVersion int            // how far the store has followed the history
	minVersions  map[string]int // for each object, the oldest version that a new read may show
	scheduled    []func()       // the next step of each call in progress

	trace         []string // printed on failure
	readsBySource map[string]int
}

func newSimulation(t *testing.T, seed uint64, readsBySource map[string]int) *simulation {
	s := &simulation{
		t:             t,
		random:        rand.New(rand.NewPCG(seed, 0)),
		history:       []serverState{1: {}}, // versions begin at 1
		storeVersion:  1,
		minVersions:   map[string]int{},
		readsBySource: readsBySource,
	}
	s.ledger = ownwrites.NewLedger(func() string { return strconv.Itoa(s.storeVersion) })
	s.tracef("seed %d", seed)
	return s
}

func (s *simulation) serverVersion() int { return len(s.history) - 1 }

func (s *simulation) schedule(step func()) { s.scheduled = append(s.scheduled, step) }

func (s *simulation) tracef(format string, args ...any) {
	s.trace = append(s.trace, fmt.Sprintf(format, args...))
}

func (s *simulation) fatalf(format string, args ...any) {
	s.t.Helper()
	s.tracef(format, args...)
	s.t.Fatal(strings.Join(s.trace, "\n"))
}

// takeRandomStep advances the store only rarely, so that it is usually behind the server.
func (s *simulation) takeRandomStep() {
	name := objectNames[s.random.IntN(len(objectNames))]
	switch roll := s.random.IntN(20); {
	case roll < 10 && len(s.scheduled) > 0:
		s.runScheduledStep()
	case roll < 15:
		// One label is twice as likely, so that lists by the same label often follow each other.
		selections := []ownwrites.Selection{ownwrites.One("", name), everything, byLabel("0"), byLabel("1"), byLabel("1")}
		s.beginRead(selections[s.random.IntN(len(selections))])
	case roll < 16:
		s.beginWrite(name)
	case roll < 19:
		s.changeOnServer(name) // a write by another process
	case s.storeVersion < s.serverVersion():
		s.storeVersion++
		s.tracef("the store reaches version %d", s.storeVersion)
		s.schedule(func() { s.ledger.ObserveEvent(name, noVersion) })
	}
}

func byLabel(value string) ownwrites.Selection {
	return ownwrites.Selection{Labels: labels.SelectorFromSet(labels.Set{"group": value})}
}

// runScheduledStep continues a random call in progress.
func (s *simulation) runScheduledStep() {
	i := s.random.IntN(len(s.scheduled))
	step := s.scheduled[i]
	s.scheduled = slices.Delete(s.scheduled, i, i+1)
	step()
}

// changeOnServer adds a version in which the object has a random label, or is deleted.
func (s *simulation) changeOnServer(name string) {
	next := maps.Clone(s.history[s.serverVersion()])
	s.history = append(s.history, next)

	outcomes := []string{"0", "0", "1", "1", "deleted"}
	outcome := outcomes[s.random.IntN(len(outcomes))]
	s.tracef("version %d: %s is %s", s.serverVersion(), name, outcome)
	if outcome == "deleted" {
		delete(next, name)
		return
	}
	next[name] = &metav1.ObjectMeta{
		Name:            name,
		ResourceVersion: strconv.Itoa(s.serverVersion()),
		Labels:          labels.Set{"group": outcome},
	}
}

// beginWrite starts a write by this process. The server applies it in one later step, and the
// response arrives in another.
func (s *simulation) beginWrite(name string) {
	fact := &ownwrites.Fact{Selection: ownwrites.One("", name)}
	priorFacts := s.ledger.Pending(fact.Selection)
	s.schedule(func() {
		s.changeOnServer(name)
		writtenAt := s.serverVersion()

		responseVersion := noVersion
		if responseLost := s.random.IntN(5) == 0; responseLost {
			fact.Claim = ownwrites.Unknown
		} else if obj := s.history[writtenAt][name]; obj != nil {
			fact.Objects = map[string]ownwrites.Object{name: obj}
			responseVersion = obj.GetResourceVersion()
		}

		s.schedule(func() {
			s.tracef("the write of version %d returns with claim %d", writtenAt, fact.Claim)
			s.ledger.RecordWrite(fact, responseVersion, priorFacts)
			s.minVersions[name] = max(s.minVersions[name], writtenAt)
		})
	})
}

// beginRead starts a read, which uses the first source that the ledger accepts.
func (s *simulation) beginRead(selection ownwrites.Selection) {
	pending := s.ledger.Pending(selection)
	minVersions := maps.Clone(s.minVersions)
	s.schedule(func() {
		store := s.viewAt(s.storeVersion, selection)
		if len(tryRead(pending, store)) == 0 {
			s.checkRead(store, minVersions, fromStore)
			return
		}

		for _, list := range s.ledger.RecentLiveReads(selection) {
			version, _ := strconv.Atoi(list.Version()) // always a number here
			listed := s.viewAt(version, list.Selection).Read()
			earlier := view{version: version, objects: listed, selection: selection}
			if len(tryRead(pending, earlier)) == 0 {
				s.checkRead(earlier, minVersions, fromEarlierList)
				return
			}
		}

		s.readFromServer(selection, minVersions)
	})
}

// readFromServer sends a list. The server handles it in one later step, and the response arrives in
// another.
func (s *simulation) readFromServer(selection ownwrites.Selection, minVersions map[string]int) {
	priorFacts := s.ledger.Pending(selection)
	s.schedule(func() {
		response := s.viewAt(s.serverVersion(), selection)
		objects := map[string]ownwrites.Object{}
		for key, obj := range response.Read() {
			objects[key] = obj
		}

		s.schedule(func() {
			s.ledger.RecordLiveRead(objects, response.Version(), priorFacts)
			s.checkRead(response, minVersions, fromServer)
		})
	})
}

// checkRead checks the first rule, given the minimum versions from when the read began. It then
// raises the minimum versions for later reads.
func (s *simulation) checkRead(result view, minVersions map[string]int, source string) {
	s.readsBySource[source]++
	s.tracef("%s answers %v at version %d", source, result.selection, result.version)
	for _, name := range objectNames {
		// An object that a list by label lacks may be deleted or relabeled. So its absence binds
		// only later lists by the same label, and is recorded under a key of its own.
		absenceKey := fmt.Sprint(name, result.selection)
		shownVersion := s.requireVersionShowing(result, name, max(minVersions[name], minVersions[absenceKey]))

		key := name
		if result.selection.Labels != nil && result.Read()[name] == nil {
			key = absenceKey
		}
		s.minVersions[key] = max(s.minVersions[key], shownVersion)
	}
}

// requireVersionShowing returns the first version from minVersion on at which the server had the
// named object as result shows it. If there is none, the result is stale and the test fails.
func (s *simulation) requireVersionShowing(result view, name string, minVersion int) int {
	got := result.Read()[name]
	for version := minVersion; version <= s.serverVersion(); version++ {
		if s.viewAt(version, result.selection).Read()[name] == got {
			return version
		}
	}
	s.fatalf("the read shows %s as %v, want its state at version %d or later", name, got, minVersion)
	return 0
}

// catchUpAndCheck brings the store up to date, and checks the second rule.
func (s *simulation) catchUpAndCheck() {
	s.storeVersion = s.serverVersion()
	pending := s.ledger.Pending(everything)
	pending.LearnVersion(strconv.Itoa(s.storeVersion))
	s.ledger.Prune()

	if behind := tryRead(pending, s.viewAt(s.storeVersion, everything)); len(behind) > 0 {
		s.fatalf("an up-to-date store is behind %d facts, want 0", len(behind))
	}
	if s.ledger.Len() > 0 {
		s.fatalf("the ledger still has %d facts, want 0", s.ledger.Len())
	}
}

// view is a state of the server as a read of one selection sees it. It implements
// readableSnapshot.
type view struct {
	version   int
	objects   serverState
	selection ownwrites.Selection
}

func (s *simulation) viewAt(version int, selection ownwrites.Selection) view {
	return view{version: version, objects: s.history[version], selection: selection}
}

func (v view) Version() string              { return strconv.Itoa(v.version) }
func (v view) Get(key string) metav1.Object { return v.objects[key] }

func (v view) Read() map[string]metav1.Object {
	found := maps.Clone(v.objects)
	maps.DeleteFunc(found, func(key string, obj metav1.Object) bool { return !v.MaySelect(key, obj) })
	return found
}

func (v view) MaySelect(key string, obj ownwrites.Object) bool {
	if v.selection.Name != "" && v.selection.Name != key {
		return false
	}
	objectLabels := labels.Set(obj.(metav1.Object).GetLabels())
	return v.selection.Labels == nil || v.selection.Labels.Matches(objectLabels)
}
