// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package ownwrites_test

import (
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/wherry-dev/wherry/cache/internal/ownwrites"
)

// TestLedgerModel shows that no read is too old. The tests here show that no read waits, and no fact stays, for longer than needed.

// ledger is a Ledger whose store has the version that the test sets.
type ledger struct {
	*ownwrites.Ledger
	store string
}

func ledgerAt(version string) *ledger {
	l := &ledger{store: version}
	l.Ledger = ownwrites.NewLedger(func() string { return l.store })
	return l
}

var everything, oneX, oneY = ownwrites.Selection{}, ownwrites.One("a", "x"), ownwrites.One("a", "y")

func withApp(app string) ownwrites.Selection {
	return ownwrites.Selection{Labels: labels.SelectorFromSet(labels.Set{"app": app})}
}

// xAt returns the object a/x, with the label app=web.
func xAt(version string) *metav1.ObjectMeta {
	return &metav1.ObjectMeta{Namespace: "a", Name: "x", ResourceVersion: version, Labels: labels.Set{"app": "web"}}
}

func onlyX(version string) map[string]ownwrites.Object {
	return map[string]ownwrites.Object{"a/x": xAt(version)}
}

func (l *ledger) write(s ownwrites.Selection, version string, objects map[string]ownwrites.Object) *ownwrites.Fact {
	f := &ownwrites.Fact{Selection: s, Objects: objects}
	l.RecordWrite(f, version, l.Pending(s))
	return f
}

func (l *ledger) list(s ownwrites.Selection, version string, objects map[string]ownwrites.Object) *ownwrites.Fact {
	return l.RecordList(objects, version, l.Pending(s))
}

// snapshot has the object a/x, or none.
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

func equal[T comparable](t *testing.T, what string, got, want T) {
	t.Helper()
	if got != want {
		t.Errorf("%s: got %v, want %v", what, got, want)
	}
}

func TestSnapshotIsBehindOnlyIfItDisagrees(t *testing.T) {
	terminating := func(version string, grace int64, finalizers ...string) metav1.Object {
		x := xAt(version)
		x.DeletionTimestamp, x.DeletionGracePeriodSeconds, x.Finalizers = &metav1.Time{}, &grace, finalizers
		return x
	}
	written := &ownwrites.Fact{Selection: oneX, Objects: onlyX("5")}
	deleting := &ownwrites.Fact{Selection: oneX, Objects: onlyX("5"), Claim: ownwrites.Deleting}
	for name, c := range map[string]struct {
		fact     *ownwrites.Fact
		snapshot snapshot
		behind   int
	}{
		"written":                   {written, snapshot{"5", xAt("5")}, 0},
		"written, older":            {written, snapshot{"5", xAt("4")}, 1},
		"written, missing":          {written, snapshot{"5", nil}, 1},
		"without versions":          {&ownwrites.Fact{Selection: oneX, Objects: onlyX("")}, snapshot{"", xAt("")}, 1},
		"deleted":                   {&ownwrites.Fact{Selection: oneX}, snapshot{"5", nil}, 0},
		"deleted, still there":      {&ownwrites.Fact{Selection: oneX}, snapshot{"5", xAt("5")}, 1},
		"unknown":                   {&ownwrites.Fact{Selection: oneX, Claim: ownwrites.Unknown}, snapshot{"5", nil}, 1},
		"deleting, gone":            {deleting, snapshot{"5", nil}, 0},
		"deleting, not created yet": {deleting, snapshot{"4", nil}, 1},
		"deleting, only changed":    {deleting, snapshot{"6", xAt("6")}, 1},
		"deleting, finalizer":       {deleting, snapshot{"6", terminating("6", 0, "f")}, 0},
		"deleting, grace period":    {deleting, snapshot{"6", terminating("6", 1)}, 0},
		"deleting, about to go":     {deleting, snapshot{"6", terminating("6", 0)}, 1},
		"deleting, as before":       {deleting, snapshot{"6", terminating("5", 30)}, 1},
		"none with its label":       {&ownwrites.Fact{Selection: withApp("web")}, snapshot{"5", xAt("5")}, 1},
		"none with another label":   {&ownwrites.Fact{Selection: withApp("db")}, snapshot{"5", xAt("5")}, 0},
		"none in another namespace": {&ownwrites.Fact{Selection: ownwrites.Selection{Namespace: "b"}}, snapshot{"5", xAt("5")}, 0},
	} {
		l := ledgerAt("1")
		l.RecordWrite(c.fact, "", ownwrites.Pending{})
		equal(t, name+", Get", len(l.Pending(oneX).Behind(c.snapshot)), c.behind)
		equal(t, name+", List", len(l.Pending(everything).Behind(c.snapshot)), c.behind)
	}
}

func TestFactConcernsOnlyReadsThatOverlap(t *testing.T) {
	l := ledgerAt("1")
	l.write(oneX, "5", nil)
	l.write(ownwrites.One("", "node"), "6", nil)
	for name, s := range map[string]ownwrites.Selection{"object": oneY, "name": {Name: "y"}, "namespace": {Namespace: "b", Name: "x"}} {
		equal(t, "no facts for another "+name, l.Pending(s).IsEmpty(), true)
	}
	for _, s := range []ownwrites.Selection{ownwrites.OfKey("a/x"), ownwrites.OfKey("node"), {Name: "x"}, withApp("db")} {
		equal(t, fmt.Sprint("no facts for ", s), l.Pending(s).IsEmpty(), false)
	}
}

func TestWriteReplacesEarlierFactsOfItsObject(t *testing.T) {
	l := ledgerAt("1")
	l.write(everything, "", nil)
	l.write(everything, "", nil)
	deletion := l.write(oneX, "", nil)
	l.RecordWrite(&ownwrites.Fact{Selection: oneX}, "4", ownwrites.Pending{}) // sent at the same time
	equal(t, "facts", l.Len(), 4)
	l.write(oneX, "5", onlyX("5"))
	equal(t, "facts after a later write", l.Len(), 3)
	equal(t, "version of the deletion", deletion.Version(), "5")
}

func TestLiveReadReplacesWhatItDescribes(t *testing.T) {
	for name, c := range map[string]struct {
		old, read ownwrites.Selection
		found     map[string]ownwrites.Object
		replaced  bool
	}{
		"the object":              {oneX, oneX, nil, true},
		"its namespace":           {oneX, ownwrites.Selection{Namespace: "a"}, nil, true},
		"everything":              {withApp("web"), everything, nil, true},
		"the same labels":         {withApp("web"), withApp("web"), onlyX("6"), true},
		"labels that it has lost": {withApp("web"), withApp("web"), nil, false},
		"other labels":            {withApp("web"), withApp("db"), onlyX("6"), false},
		"a part":                  {everything, oneX, onlyX("6"), false},
	} {
		l := ledgerAt("1")
		old := l.write(c.old, "", onlyX("5"))
		l.list(c.read, "7", c.found)
		equal(t, name+": replaced", old.Replaced(), c.replaced)
		equal(t, name+": forgotten", l.Len() == 1, c.replaced)
		equal(t, name+": version", old.Version(), "7")
	}
}

func TestWaitingReadFollowsReplacedFacts(t *testing.T) {
	l := ledgerAt("1")
	l.write(oneX, "5", onlyX("5"))
	l.write(oneY, "6", nil)
	waiting := l.Pending(everything)
	l.list(everything, "7", onlyX("7"))
	last := l.list(everything, "8", onlyX("8"))
	equal(t, "facts", l.Len(), 1)
	equal(t, "behind the last list only", slices.Equal(waiting.Behind(snapshot{"4", nil}), []*ownwrites.Fact{last}), true)
	equal(t, "facts ahead of a store that has the writes", len(waiting.Behind(snapshot{"6", xAt("5")})), 0)
}

func TestLiveReadServesOthersForAMinute(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := ledgerAt("")
		l.list(everything, "5", nil)
		l.list(oneX, "6", nil)
		l.write(oneY, "7", nil)
		lists := func() [3]int { return [3]int{len(l.Lists(oneX)), len(l.Lists(oneY)), len(l.Lists(withApp("web")))} }
		time.Sleep(time.Minute)
		equal(t, "after a minute", lists(), [3]int{2, 1, 1})
		l.store = "6"
		equal(t, "when the store has passed the first", lists(), [3]int{1, 0, 0})
		time.Sleep(time.Second)
		equal(t, "later", lists(), [3]int{})
	})
}

func TestEventRemovesWhatItConfirms(t *testing.T) {
	for name, c := range map[string]struct {
		fact         *ownwrites.Fact
		store, event string
		left         int
	}{
		"an earlier event":   {&ownwrites.Fact{Selection: oneX, Objects: onlyX("5")}, "4", "4", 1},
		"a later event":      {&ownwrites.Fact{Selection: oneX, Objects: onlyX("5")}, "6", "6", 0},
		"its own event":      {&ownwrites.Fact{Selection: oneX, Objects: onlyX("v5")}, "", "v5", 0},
		"no versions":        {&ownwrites.Fact{Selection: oneX, Objects: onlyX("")}, "", "", 1},
		"a list":             {&ownwrites.Fact{}, "5", "5", 0},
		"before a deletion":  {&ownwrites.Fact{Selection: oneX}, "4", "4", 1},
		"before DeleteAllOf": {&ownwrites.Fact{Selection: oneX, Objects: onlyX("4"), Claim: ownwrites.Deleting}, "4", "4", 1},
	} {
		l := ledgerAt("1")
		l.RecordWrite(c.fact, "5", ownwrites.Pending{})
		l.store = c.store
		l.Event("a/x", c.event)
		equal(t, name, l.Len(), c.left)
	}
	l := ledgerAt("5")
	l.write(oneX, "5", onlyX("5"))
	equal(t, "the event came before the response", l.Len(), 0)
}

func TestOnlyFactsWithoutAnOrderExpire(t *testing.T) {
	for versions, left := range map[[2]string]int{{"1", "5"}: 1, {"1", ""}: 1, {"v1", ""}: 0, {"1", "v5"}: 0} {
		synctest.Test(t, func(t *testing.T) {
			l := ledgerAt(versions[0])
			l.write(everything, versions[1], nil)
			time.Sleep(time.Minute)
			l.write(oneX, versions[1], nil) // the five minutes begin here
			time.Sleep(5 * time.Minute)
			l.list(oneX, versions[1], nil)
			l.Prune()
			equal(t, fmt.Sprint(versions, " after five minutes"), l.Len(), 1+left)
			time.Sleep(time.Second)
			l.Prune()
			equal(t, fmt.Sprint(versions, " later"), l.Len(), 2*left)
		})
	}
}

func TestResetLeavesOneUnknownFact(t *testing.T) {
	l := ledgerAt("")
	l.write(oneX, "5", nil)
	l.write(oneY, "6", nil)
	l.list(withApp("web"), "7", nil)
	l.Reset()
	l.Prune()
	equal(t, "facts", l.Len(), 1)
	equal(t, "facts ahead of any read", len(l.Pending(ownwrites.One("b", "z")).Behind(snapshot{"9", nil})), 1)
}

func TestEveryWaitingReadIsWoken(t *testing.T) {
	l := ledgerAt("5")
	for name, change := range map[string]func(){
		"event": func() { l.Event("a/x", "5") }, "live read": func() { l.list(oneX, "6", nil) },
		"confirmed write": func() { l.write(oneX, "5", nil) }, "Prune": l.Prune, "Reset": l.Reset,
	} {
		waiting := []<-chan struct{}{l.Changed(), l.Changed()}
		change()
		for n, changed := range waiting {
			select {
			case <-changed:
			default:
				t.Errorf("%s: read %d still waits", name, n)
			}
		}
	}
}

func TestVersionsOfPendingFacts(t *testing.T) {
	l := ledgerAt("1")
	for _, version := range []string{"9", "", "10", "", "8"} {
		l.write(everything, version, nil)
	}
	pending := l.Pending(everything)
	equal(t, "newest", pending.Newest("2")+" "+pending.Newest("11"), "10 11")
	equal(t, "lacks versions", pending.LacksVersions(), true)
	pending.LearnVersion("12")
	equal(t, "still lacks versions", pending.LacksVersions(), false)
	l.store = "11"
	l.Prune()
	equal(t, "facts with the learned version", l.Len(), 2)
}

func TestValidLabels(t *testing.T) {
	valid := func(set labels.Set) string {
		return fmt.Sprint(ownwrites.ValidLabels(labels.SelectorFromValidatedSet(set)))
	}
	equal(t, "some", valid(labels.Set{"a": "1", "b": "no value", "c": "3"}), "a=1,c=3")
	equal(t, "none", valid(labels.Set{"no key": "1"}), "<nil>")
}
