// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package history

import (
	"errors"
	"io"
	"net/http"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-logr/logr"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/priorityqueue"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/internal/manager/debugpage"
)

// State lists the reconciles of an object, and merges consecutive ones that ended alike.
func TestStateHasTheTimesAndResultsOfRuns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const workers = 3
		recorder := newRecorder("a", logr.Discard())
		recorder.RecordAll()
		recorder.SetQueue(nil, workers)
		begin := func() *Run { return recorder.Begin(priorityqueue.Taken[string]{Key: "web"}, time.Now()) }

		start := time.Now()
		for _, duration := range []time.Duration{time.Second, 3 * time.Second, 2 * time.Second} {
			run := begin()
			time.Sleep(duration)
			recorder.End(run, "success", 0, nil)
		}
		now := time.Now()

		failing := begin()
		failing.ObserveWait("Missing", "no Secret")
		recorder.End(failing, "success", 0, errors.New("broken"))

		waiting := begin()
		waiting.ObserveWait("Missing", "no Secret")
		recorder.End(waiting, "success", time.Minute, nil)

		recorder.End(begin(), "requeue", 0, nil)

		none := []debugpage.Cause{}
		thirdStart, longest := start.Add(4*time.Second), metav1.Duration{Duration: 3 * time.Second}
		wantRuns := []debugpage.Run{
			{Start: start, Last: thirdStart, Count: 3, Causes: none, Result: "done", Took: longest},
			// An error hides the reason for waiting, and leaves the outcome as it was passed to End.
			{Start: now, Last: now, Count: 1, Causes: none, Result: "success", Error: "broken", Notable: true},
			{Start: now, Last: now, Count: 1, Causes: none, Result: "requeue after 1m0s", Waiting: "Missing: no Secret"},
			{Start: now, Last: now, Count: 1, Causes: none, Result: "requeue"},
		}
		count := debugpage.RunCount{Runs: 6, Since: start}
		expect.Equal(t, "State", recorder.State(), debugpage.Controller{
			Name: "a", Workers: workers, Objects: []debugpage.Object{{Name: "web", Runs: wantRuns, Total: count, Recent: count}},
		})
	})
}

// A full Recorder keeps an object whose reconcile hangs, although it is the oldest.
func TestRunningObjectOutlastsFailingOnes(t *testing.T) {
	const hangingKey = "-hangs" // sorts before the numbers
	recorder := newRecorder("a", logr.Discard())
	recorder.RecordAll()
	recorder.Begin(priorityqueue.Taken[string]{Key: hangingKey}, time.Unix(0, 0))

	for i := range maxObjects {
		run := recorder.Begin(priorityqueue.Taken[string]{Key: strconv.Itoa(i)}, time.Now())
		recorder.End(run, "error", 0, errConflict)
	}

	expect.Equal(t, "first object", recorder.State().Objects[0].Name, hangingKey)
}

// Writes to an object share a line of the debug page if their verb, subresource and outcome are the
// same. Only those that changed something count as effects.
func TestOnlyEqualWritesShareALine(t *testing.T) {
	ForgetAuthors()
	run := &Run{controller: "a", shown: true}
	observe := func(write client.Write, outcome client.Outcome) {
		write.GroupVersionKind.Kind, write.Namespace = "Pod", "ns"
		respond := run.ObserveWrite(write)
		respond(outcome)
	}
	stored := &metav1.ObjectMeta{Namespace: "ns", Name: "p"}
	createPod := client.Write{Verb: client.VerbCreate} // The name is generated.
	evictPod := client.Write{Verb: client.VerbCreate, Name: "p", SubResource: "eviction"}
	patchPod := client.Write{Verb: client.VerbPatch, Name: "p"}
	deletePod := client.Write{Verb: client.VerbDelete, Name: "p"}

	observe(createPod, client.Outcome{StatusCode: http.StatusCreated, Object: stored})
	observe(evictPod, client.Outcome{StatusCode: http.StatusCreated})
	observe(patchPod, client.Outcome{Object: stored}) // The version is the same, so nothing changed.
	observe(patchPod, client.Outcome{Object: stored})
	observe(patchPod, client.Outcome{StatusCode: http.StatusCreated})
	observe(patchPod, client.Outcome{Err: errConflict})
	observe(deletePod, client.Outcome{Err: io.EOF})
	observe(deletePod, client.Outcome{Object: stored})

	expect.Equal(t, "lines", run.record.Writes, []debugpage.Write{
		{Verb: "create", Kind: "Pod", Object: "ns/p", Count: 1},
		{Verb: "create", Kind: "Pod", Object: "ns/p", Count: 1, SubResource: "eviction"},
		{Verb: "patch", Kind: "Pod", Object: "ns/p", Count: 2},
		{Verb: "patch", Kind: "Pod", Object: "ns/p", Count: 1, Created: true},
		{Verb: "patch", Kind: "Pod", Object: "ns/p", Count: 1, Error: "Conflict"},
		{Verb: "delete", Kind: "Pod", Object: "ns/p", Count: 1, Error: "failed"},
		{Verb: "delete", Kind: "Pod", Object: "ns/p", Count: 1},
	})
	pod := target{kind: "Pod", name: "ns/p"}
	expect.Equal(t, "effects", run.effects, []effect{
		{target: pod, created: true}, // the creation
		{target: pod},                // the eviction
		{target: pod, created: true}, // the third patch
		{target: pod, deleted: true}, // the second deletion
	})
	expect.Equal(t, "the run had a conflict", run.conflict, true)
	expect.Equal(t, "a dry run is observed", run.ObserveWrite(client.Write{DryRun: true}) != nil, false)
}

// A long reason for waiting loses its middle, so that the command at its end can still be copied.
func TestLongWaitKeepsItsCommand(t *testing.T) {
	const command = "kubectl describe pods -n shop -l site=blog"
	recorder := newRecorder("a", logr.Discard())
	recorder.RecordAll()
	recorder.SetQueue(nil, 1)

	run := recorder.Begin(priorityqueue.Taken[string]{Key: "web"}, time.Now())
	run.ObserveWait("ChildNotReady", strings.Repeat("long ", maxError)+"; to see why, run: "+command)
	recorder.End(run, "success", 0, nil)

	got := recorder.State().Objects[0].Runs[0].Waiting
	before, rest, _ := strings.Cut(got, "\n[")
	gap, after, _ := strings.Cut(rest, "]\n")
	expect.Equal(t, "length", len(before+after), maxError)
	expect.Contains(t, "gap", gap, "bytes of this message were dropped")
	expect.Contains(t, "start", got, "ChildNotReady: long")
	expect.Contains(t, "end", got, command)
}
