// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package ownwrites_test

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/wherry-dev/wherry/cache/internal/ownwrites"
	"github.com/wherry-dev/wherry/internal/expect"
)

// A Ledger holds facts: what the process has learned from its writes and from live reads of the API
// server, but the cache's store does not show yet. A read must wait while the store is behind a
// fact. TestLedgerModel checks that no read is stale. The tests here check that no read waits, and
// no fact stays, for longer than needed. Strings like "5" are resourceVersions.

// noVersion stands for an unknown resourceVersion, as in the response to a deletion.
const noVersion = ""

var (
	everything = ownwrites.Selection{}
	selectX    = ownwrites.One("a", "x")
	selectY    = ownwrites.One("a", "y")
	selectWeb  = ownwrites.Selection{Labels: labels.SelectorFromSet(labels.Set{"app": "web"})}
	selectDB   = ownwrites.Selection{Labels: labels.SelectorFromSet(labels.Set{"app": "db"})}
)

// xAt returns the object a/x, with the label app=web.
func xAt(version string) *metav1.ObjectMeta {
	return &metav1.ObjectMeta{Namespace: "a", Name: "x", ResourceVersion: version, Labels: labels.Set{"app": "web"}}
}

// terminatingXAt is like xAt, for an object that is being deleted.
func terminatingXAt(version string, graceSeconds int64, finalizers ...string) *metav1.ObjectMeta {
	x := xAt(version)
	x.DeletionTimestamp = &metav1.Time{}
	x.DeletionGracePeriodSeconds = &graceSeconds
	x.Finalizers = finalizers
	return x
}

type objectsByKey = map[string]ownwrites.Object

func onlyXAt(version string) objectsByKey { return objectsByKey{"a/x": xAt(version)} }

// xWrittenAt returns the fact that a write has left x at the given version.
func xWrittenAt(version string) *ownwrites.Fact {
	return &ownwrites.Fact{Selection: selectX, Objects: onlyXAt(version)}
}

// xDeletedAfter returns the fact that x had the given version, and is now gone or terminating.
func xDeletedAfter(version string) *ownwrites.Fact {
	return &ownwrites.Fact{Selection: selectX, Objects: onlyXAt(version), Claim: ownwrites.Deleting}
}

// nothingIn returns the fact that a selection has no objects.
func nothingIn(s ownwrites.Selection) *ownwrites.Fact { return &ownwrites.Fact{Selection: s} }

// testLedger is a Ledger whose store has the version that the test sets.
type testLedger struct {
	*ownwrites.Ledger
	storeVersion string
}

func ledgerWithStoreAt(version string) *testLedger {
	l := &testLedger{storeVersion: version}
	l.Ledger = ownwrites.NewLedger(func() string { return l.storeVersion })
	return l
}

// write records a write that began after all facts so far, and left the given objects in s.
func (l *testLedger) write(s ownwrites.Selection, version string, left objectsByKey) *ownwrites.Fact {
	fact := &ownwrites.Fact{Selection: s, Objects: left}
	l.RecordWrite(fact, version, l.Pending(s))
	return fact
}

// liveRead records a read from the server that began after all facts so far.
func (l *testLedger) liveRead(s ownwrites.Selection, version string, found objectsByKey) *ownwrites.Fact {
	return l.RecordLiveRead(found, version, l.Pending(s))
}

// A readableSnapshot is a snapshot together with the read that a test performs on it.
type readableSnapshot interface {
	ownwrites.Snapshot
	MaySelect(key string, obj ownwrites.Object) bool
	Read() map[string]metav1.Object
}

// tryRead takes the steps of a Check, and returns the facts that block the read.
func tryRead(pending ownwrites.Pending, s readableSnapshot) (behind []*ownwrites.Fact) {
	check := pending.Check(s)
	if behind := check.Missing(s.MaySelect); len(behind) > 0 {
		return behind
	}
	return check.Outdated(s.Read())
}

// snapshot is a state of the store with at most one object, a/x. It implements readableSnapshot.
type snapshot struct {
	version string
	x       metav1.Object
}

func (s snapshot) Version() string                       { return s.version }
func (s snapshot) Get(key string) metav1.Object          { return s.Read()[key] }
func (snapshot) MaySelect(string, ownwrites.Object) bool { return true }

func (s snapshot) Read() map[string]metav1.Object {
	if s.x == nil {
		return nil
	}
	return map[string]metav1.Object{"a/x": s.x}
}

// If versions cannot show that a snapshot includes a fact, their objects are compared.
func TestSnapshotIsBehindOnlyIfItDisagrees(t *testing.T) {
	const noGrace, someGrace = 0, 1 // seconds
	written, deleting := xWrittenAt("5"), xDeletedAfter("5")
	responseLost := &ownwrites.Fact{Selection: selectX, Claim: ownwrites.Unknown}
	tests := map[string]struct {
		fact       *ownwrites.Fact
		version    string        // of the snapshot
		x          metav1.Object // in the snapshot
		wantBehind int           // number of facts
	}{
		"written":          {fact: written, version: "5", x: xAt("5")},
		"written, older":   {fact: written, version: "5", x: xAt("4"), wantBehind: 1},
		"written, missing": {fact: written, version: "5", wantBehind: 1},
		"without versions": {fact: xWrittenAt(noVersion), x: xAt(noVersion), wantBehind: 1},
		"unknown outcome":  {fact: responseLost, version: "5", wantBehind: 1},

		"deleted":              {fact: nothingIn(selectX), version: "5"},
		"deleted, still there": {fact: nothingIn(selectX), version: "5", x: xAt("5"), wantBehind: 1},

		"deleting, gone":             {fact: deleting, version: "5"},
		"deleting, not created yet":  {fact: deleting, version: "4", wantBehind: 1},
		"deleting, only changed":     {fact: deleting, version: "6", x: xAt("6"), wantBehind: 1},
		"deleting, finalizer":        {fact: deleting, version: "6", x: terminatingXAt("6", noGrace, "finalizer")},
		"deleting, grace period":     {fact: deleting, version: "6", x: terminatingXAt("6", someGrace)},
		"deleting, nothing holds it": {fact: deleting, version: "6", x: terminatingXAt("6", noGrace), wantBehind: 1},
		"deleting, not updated yet":  {fact: deleting, version: "6", x: terminatingXAt("5", someGrace), wantBehind: 1},

		"none with its label":       {fact: nothingIn(selectWeb), version: "5", x: xAt("5"), wantBehind: 1},
		"none with another label":   {fact: nothingIn(selectDB), version: "5", x: xAt("5")},
		"none in another namespace": {fact: nothingIn(ownwrites.Selection{Namespace: "b"}), version: "5", x: xAt("5")},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			ledger := ledgerWithStoreAt("1")
			store := snapshot{version: tc.version, x: tc.x}

			ledger.RecordWrite(tc.fact, noVersion, ownwrites.Pending{})

			expect.Equal(t, "facts that block a Get", len(tryRead(ledger.Pending(selectX), store)), tc.wantBehind)
			expect.Equal(t, "facts that block a List", len(tryRead(ledger.Pending(everything), store)), tc.wantBehind)
		})
	}
}

func TestFactConcernsOnlyReadsThatOverlap(t *testing.T) {
	ledger := ledgerWithStoreAt("1")
	ledger.write(selectX, "5", nil)
	ledger.write(ownwrites.One("", "node"), "6", nil)

	tests := map[string]struct {
		read      ownwrites.Selection
		wantFacts bool
	}{
		"another object":                 {read: selectY},
		"another name":                   {read: ownwrites.Selection{Name: "y"}},
		"another namespace":              {read: ownwrites.Selection{Namespace: "b", Name: "x"}},
		"same key":                       {read: ownwrites.OfKey("a/x"), wantFacts: true},
		"same cluster-scoped key":        {read: ownwrites.OfKey("node"), wantFacts: true},
		"same name":                      {read: ownwrites.Selection{Name: "x"}, wantFacts: true},
		"any labels, as they may change": {read: selectDB, wantFacts: true},
	}
	for name, tc := range tests {
		expect.Equal(t, name+": has facts", !ledger.Pending(tc.read).IsEmpty(), tc.wantFacts)
	}
}

func TestWriteReplacesEarlierFactsOfItsObject(t *testing.T) {
	ledger := ledgerWithStoreAt("1")
	// Writes never replace facts about sets of objects, so these two stay throughout.
	ledger.write(everything, noVersion, nil)
	ledger.write(everything, noVersion, nil)
	deletion := ledger.write(selectX, noVersion, nil)

	// A write that began before the deletion was recorded may be the older one, so both stay.
	ledger.RecordWrite(nothingIn(selectX), "4", ownwrites.Pending{})
	expect.Equal(t, "facts after a concurrent write", ledger.Len(), 4)

	// A later write replaces both. Reads that still wait for the deletion get its version.
	ledger.write(selectX, "5", onlyXAt("5"))
	expect.Equal(t, "facts after a later write", ledger.Len(), 3)
	expect.Equal(t, "version of the deletion", deletion.Version(), "5")
}

// A live read replaces a fact only if it shows what has become of all the fact's objects. In any
// case, it gives its version to a fact that had none.
func TestLiveReadReplacesWhatItDescribes(t *testing.T) {
	tests := map[string]struct {
		written, read ownwrites.Selection
		found         objectsByKey
		wantReplaced  bool
	}{
		"the object":              {written: selectX, read: selectX, wantReplaced: true},
		"its namespace":           {written: selectX, read: ownwrites.Selection{Namespace: "a"}, wantReplaced: true},
		"everything":              {written: selectWeb, read: everything, wantReplaced: true},
		"the same labels":         {written: selectWeb, read: selectWeb, found: onlyXAt("6"), wantReplaced: true},
		"labels that it has lost": {written: selectWeb, read: selectWeb},
		"other labels":            {written: selectWeb, read: selectDB, found: onlyXAt("6")},
		"only a part":             {written: everything, read: selectX, found: onlyXAt("6")},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			ledger := ledgerWithStoreAt("1")
			write := ledger.write(tc.written, noVersion, onlyXAt("5"))

			ledger.liveRead(tc.read, "7", tc.found)

			expect.Equal(t, "Replaced", write.Replaced(), tc.wantReplaced)
			expect.Equal(t, "only the read's fact is left", ledger.Len() == 1, tc.wantReplaced)
			expect.Equal(t, "version of the write", write.Version(), "7")
		})
	}
}

// If facts are replaced while a read waits, it is checked against their latest replacement. A store
// that reaches the original facts is still good enough.
func TestWaitingReadFollowsReplacedFacts(t *testing.T) {
	ledger := ledgerWithStoreAt("1")
	ledger.write(selectX, "5", onlyXAt("5"))
	ledger.write(selectY, "6", nil)
	waitingRead := ledger.Pending(everything)

	ledger.liveRead(everything, "7", onlyXAt("7"))
	latest := ledger.liveRead(everything, "8", onlyXAt("8"))

	expect.Equal(t, "facts", ledger.Len(), 1)
	behind := tryRead(waitingRead, snapshot{version: "4"})
	if want := []*ownwrites.Fact{latest}; !slices.Equal(behind, want) {
		t.Errorf("a store without the writes is behind %v, want only the latest read %v", behind, want)
	}
	behind = tryRead(waitingRead, snapshot{version: "6", x: xAt("5")})
	expect.Equal(t, "facts ahead of a store with the writes", len(behind), 0)
}

// Lists offers the results of live reads for reuse, until they are over a minute old or the store
// is newer. It never offers a write.
func TestLiveReadServesOthersForAMinute(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ledger := ledgerWithStoreAt(noVersion)
		ledger.liveRead(everything, "5", nil)
		ledger.liveRead(selectX, "6", nil)
		ledger.write(selectY, "7", nil)
		type counts struct{ forX, forY, forLabel int }
		countReusable := func() counts {
			return counts{
				forX:     len(ledger.RecentLiveReads(selectX)),
				forY:     len(ledger.RecentLiveReads(selectY)),
				forLabel: len(ledger.RecentLiveReads(selectWeb)),
			}
		}

		time.Sleep(time.Minute)
		expect.Equal(t, "after a minute", countReusable(), counts{forX: 2, forY: 1, forLabel: 1})

		ledger.storeVersion = "6"
		expect.Equal(t, "when the store has passed the first read", countReusable(), counts{forX: 1})

		time.Sleep(time.Second)
		expect.Equal(t, "after more than a minute", countReusable(), counts{})
	})
}

// An event removes a fact if the store has reached the fact's version, or if the event has exactly
// the written version. The latter works even for versions like "v5", which cannot be ordered.
func TestEventRemovesWhatItConfirms(t *testing.T) {
	const factVersion = "5"
	tests := map[string]struct {
		fact                       *ownwrites.Fact
		storeVersion, eventVersion string
		wantFacts                  int
	}{
		"an earlier event":   {fact: xWrittenAt("5"), storeVersion: "4", eventVersion: "4", wantFacts: 1},
		"a later event":      {fact: xWrittenAt("5"), storeVersion: "6", eventVersion: "6", wantFacts: 0},
		"its own event":      {fact: xWrittenAt("v5"), eventVersion: "v5", wantFacts: 0},
		"no versions":        {fact: xWrittenAt(noVersion), wantFacts: 1},
		"a list":             {fact: nothingIn(everything), storeVersion: "5", eventVersion: "5", wantFacts: 0},
		"before a deletion":  {fact: nothingIn(selectX), storeVersion: "4", eventVersion: "4", wantFacts: 1},
		"before DeleteAllOf": {fact: xDeletedAfter("4"), storeVersion: "4", eventVersion: "4", wantFacts: 1},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			ledger := ledgerWithStoreAt("1")
			ledger.RecordWrite(tc.fact, factVersion, ownwrites.Pending{})
			ledger.storeVersion = tc.storeVersion

			ledger.ObserveEvent("a/x", tc.eventVersion)

			expect.Equal(t, "facts left", ledger.Len(), tc.wantFacts)
		})
	}
}

// A write that the store already shows leaves no fact.
func TestEventMayComeBeforeTheResponse(t *testing.T) {
	ledger := ledgerWithStoreAt("5")

	ledger.write(selectX, "5", onlyXAt("5"))

	expect.Equal(t, "facts left", ledger.Len(), 0)
}

// If versions are not numbers, nobody can tell when the store reaches a fact. Such a fact expires
// five minutes after its write.
func TestOnlyFactsWithoutAnOrderExpire(t *testing.T) {
	tests := map[string]struct {
		storeVersion, writeVersion string
		wantAtLimit, wantLater     int // numbers of facts
	}{
		"both are numbers":         {storeVersion: "1", writeVersion: "5", wantAtLimit: 2, wantLater: 2},
		"write has no version yet": {storeVersion: "1", wantAtLimit: 2, wantLater: 2},
		"store has no number":      {storeVersion: "v1", wantAtLimit: 1, wantLater: 0},
		"write has no number":      {storeVersion: "1", writeVersion: "v5", wantAtLimit: 1, wantLater: 0},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				// One write becomes six minutes old, and the other exactly five.
				ledger := ledgerWithStoreAt(tc.storeVersion)
				ledger.write(everything, tc.writeVersion, nil)
				time.Sleep(time.Minute)
				ledger.write(selectX, tc.writeVersion, nil)
				time.Sleep(5 * time.Minute)
				ledger.liveRead(selectX, tc.writeVersion, nil) // replaces the second, and keeps its age

				ledger.Prune()
				expect.Equal(t, "facts at the limit", ledger.Len(), tc.wantAtLimit)

				time.Sleep(time.Second)
				ledger.Prune()
				expect.Equal(t, "facts a second later", ledger.Len(), tc.wantLater)
			})
		})
	}
}

// Reset is for a server that was restored from a backup, where any object may have changed.
func TestResetLeavesOneUnknownFact(t *testing.T) {
	ledger := ledgerWithStoreAt(noVersion)
	ledger.write(selectX, "5", nil)
	ledger.write(selectY, "6", nil)
	ledger.liveRead(selectWeb, "7", nil)

	ledger.Reset()
	ledger.Prune() // must not remove the new fact

	expect.Equal(t, "facts", ledger.Len(), 1)
	unrelatedRead := ledger.Pending(ownwrites.One("b", "z"))
	expect.Equal(t, "facts that block any read", len(tryRead(unrelatedRead, snapshot{version: "9"})), 1)
}

func TestEveryWaitingReadIsWoken(t *testing.T) {
	ledger := ledgerWithStoreAt("5")
	changes := map[string]func(){
		"event":           func() { ledger.ObserveEvent("a/x", "5") },
		"live read":       func() { ledger.liveRead(selectX, "6", nil) },
		"confirmed write": func() { ledger.write(selectX, "5", nil) },
		"Prune":           ledger.Prune,
		"Reset":           ledger.Reset,
	}
	for name, change := range changes {
		waitingReads := []<-chan struct{}{ledger.Changed(), ledger.Changed()}

		change()

		for i, changed := range waitingReads {
			select {
			case <-changed:
			default:
				t.Errorf("%s: the channel of read %d is open, want it closed", name, i)
			}
		}
	}
}

// Newest compares versions as numbers. LearnVersion affects only the facts that have no version.
func TestVersionsOfPendingFacts(t *testing.T) {
	ledger := ledgerWithStoreAt("1")
	for _, version := range []string{"9", noVersion, "10", noVersion, "8"} {
		ledger.write(everything, version, nil)
	}
	pending := ledger.Pending(everything)

	expect.Equal(t, "newest of the facts and 2", pending.Newest("2"), "10")
	expect.Equal(t, "newest of the facts and 11", pending.Newest("11"), "11")
	expect.Equal(t, "LacksVersions at first", pending.LacksVersions(), true)

	pending.LearnVersion("12")
	expect.Equal(t, "LacksVersions after LearnVersion", pending.LacksVersions(), false)

	ledger.storeVersion = "11"
	ledger.Prune()
	expect.Equal(t, "facts newer than 11", ledger.Len(), 2)
}

// ValidLabels drops the requirements that an API server would reject, here for containing a space.
func TestValidLabels(t *testing.T) {
	partlyValid := labels.SelectorFromValidatedSet(labels.Set{"a": "1", "b": "bad value", "c": "3"})
	invalid := labels.SelectorFromValidatedSet(labels.Set{"bad key": "1"})

	expect.Equal(t, "partly valid selector", ownwrites.ValidLabels(partlyValid).String(), "a=1,c=3")
	expect.Equal(t, "invalid selector", ownwrites.ValidLabels(invalid), nil)
}
