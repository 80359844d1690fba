// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package history

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-logr/logr"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/priorityqueue"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/internal/manager/debugpage"
)

// A script describes one reconcile for play.
type script struct {
	updated string              // the object whose update causes it; empty for no cause
	event   priorityqueue.Event // of that object, if it is not an update
	fields  []string            // of that update
	own     bool                // the controller made the update
	deletes int                 // the number of pods that it deletes
	err     error
}

// newShownRecorder returns the Recorder of a controller that is on the debug page.
func newShownRecorder() *Recorder[string] {
	recorder := newRecorder("a", logr.Discard())
	recorder.RecordAll()
	recorder.SetQueue(nil, 1)
	return recorder
}

// play records one reconcile of key.
func play(recorder *Recorder[string], key string, s script) {
	queue := priorityqueue.New[string]("").(priorityqueue.Causal[string])
	defer queue.ShutDown()
	if s.updated == "" {
		queue.Add(key)
	} else {
		id := fmt.Sprint(s.updated, separator, clock.Add(1))
		if s.own {
			claimVersion(id, claim{controller: recorder.name})
		}
		change := &priorityqueue.Change{Kind: "Pod", Fields: s.fields, IDs: []string{id}}
		cause := priorityqueue.Cause{Source: "test", Event: cmp.Or(s.event, priorityqueue.Updated), Change: change}
		queue.AddWithCause(priorityqueue.AddOpts{}, cause, key)
	}

	taken, _ := queue.Take()
	run := recorder.Begin(taken, time.Now())
	for i := range s.deletes {
		observeDelete(run, "Pod", fmt.Sprint(key, "-", i))
	}
	recorder.End(run, "success", 0, s.err)
}

func runsOf(recorder *Recorder[string], key string) []debugpage.Run {
	objects := recorder.State().Objects
	return objects[slices.IndexFunc(objects, func(o debugpage.Object) bool { return o.Name == key })].Runs
}

// The run that somebody comes for outlasts any number of runs of another sort, and every dropped
// run is counted. The latest runs are kept too, however little they are worth.
func TestFloodOfRunsDropsNoRunOfAnotherSort(t *testing.T) {
	const floodSize = 100
	// Each function returns a run that differs from the previous one.
	sorts := map[string]func(i int) script{
		"edit":           func(i int) script { return script{updated: "web", fields: []string{fmt.Sprint("spec.f", i)}} },
		"deletion":       func(i int) script { return script{deletes: 1 + i} },
		"error":          func(i int) script { return script{err: errors.New(strconv.Itoa(i))} },
		"edit of a pod":  func(i int) script { return script{updated: strconv.Itoa(i), fields: []string{"metadata.labels"}} },
		"foreign status": func(i int) script { return script{updated: strconv.Itoa(i), fields: []string{"status.phase"}} },
		"echo": func(i int) script {
			return script{updated: "web", fields: []string{fmt.Sprint("spec.f", i)}, own: true}
		},
	}
	for single, singleRun := range sorts {
		for flood, floodRun := range sorts {
			if single == flood {
				continue
			}
			t.Run(single+" before a flood of "+flood, func(t *testing.T) {
				recorder := newShownRecorder()
				play(recorder, "web", singleRun(0))
				want := runsOf(recorder, "web")[0]

				for i := range floodSize {
					play(recorder, "web", floodRun(i))
				}

				runs := runsOf(recorder, "web")
				expect.Equal(t, "oldest run", runs[0], want)
				expect.Equal(t, "kept runs", len(runs), maxRuns)
				expect.Equal(t, "runs in the gap", runs[1].DroppedBefore, 1+floodSize-maxRuns)
			})
		}
	}

	t.Run("echoes get only their reserve beside edits", func(t *testing.T) {
		recorder := newShownRecorder()
		for _, sort := range []string{"edit", "echo"} {
			for i := range floodSize {
				play(recorder, "web", sorts[sort](i))
			}
		}

		runs := runsOf(recorder, "web")
		firstEcho := slices.IndexFunc(runs, func(r debugpage.Run) bool { return !r.Notable })
		expect.Equal(t, "kept edits", firstEcho, maxRuns-reservedRuns)
		expect.Equal(t, "fields of the latest run", runs[maxRuns-1].Causes[0].Fields, []string{"spec.f99"})
	})
}

// An edit after a rest gets its own entry, even if the previous edit changed the same field.
func TestRepeatedEditAfterARestIsANewRun(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		recorder := newShownRecorder()
		label := script{updated: "web", fields: []string{"metadata.labels.team"}}

		for _, pause := range []time.Duration{0, time.Second, restTime} {
			time.Sleep(pause)
			play(recorder, "web", label)
		}

		runs := runsOf(recorder, "web")
		expect.Equal(t, "entries", len(runs), 2)
		expect.Equal(t, "runs in the first entry", runs[0].Count, 2)
	})
}

// Retries of a refused creation are one entry, although the server generates another name each
// time. The entry has the latest error, whole and unchanged.
func TestRefusedCreationsAreMerged(t *testing.T) {
	details := strings.Repeat(", and one more violation", 200)
	longPrefix := strings.Repeat("p", 70)
	tests := map[string]struct{ generateName, namePrefix string }{
		"short prefix":                {generateName: "web-", namePrefix: "web-"},
		"prefix that the server cuts": {generateName: longPrefix, namePrefix: longPrefix[:58]},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			recorder := newShownRecorder()
			refuse := func(suffix, reason string) error {
				err := fmt.Errorf("pods %q is forbidden: %s", tc.namePrefix+suffix, reason)
				run := recorder.Begin(priorityqueue.Taken[string]{Key: "ns/web"}, time.Now())
				respond := run.ObserveWrite(client.Write{
					Verb: client.VerbCreate, GroupVersionKind: schema.GroupVersionKind{Kind: "Pod"},
					Namespace: "ns", Object: &metav1.ObjectMeta{GenerateName: tc.generateName},
				})
				respond(client.Outcome{Err: err})
				recorder.End(run, "error", 0, err)
				return err
			}

			_ = refuse("tjmd6", "policy"+details)
			latest := refuse("9h2v8", "policy"+details)
			_ = refuse("d24jj", "quota")

			runs := runsOf(recorder, "ns/web")
			expect.Equal(t, "entries", len(runs), 2)
			expect.Equal(t, "merged retries", runs[0].Count, 2)
			expect.Equal(t, "error", runs[0].Error, latest.Error())
			expect.Equal(t, "written object", runs[0].Writes[0].Object, "ns/"+tc.generateName+"*")
		})
	}
}

// A run beyond the limits keeps count of the writes and fields that it has no room for.
func TestHugeRunCountsWhatItDrops(t *testing.T) {
	const pods, kinds, fields = 400, 60, 35
	recorder := newShownRecorder()
	before, after := &corev1.ConfigMap{Data: map[string]string{"kept": ""}}, &corev1.ConfigMap{Data: map[string]string{"kept": ""}}
	for i := range fields {
		after.Data[strconv.Itoa(i)] = ""
	}
	change := recorder.Describe("web", NewEvent(priorityqueue.Updated, before, after))

	run := recorder.Begin(priorityqueue.Taken[string]{Key: "web"}, time.Now())
	run.causes = []priorityqueue.Cause{{Event: priorityqueue.Updated, Count: 1, Change: change}}
	for i := range pods {
		observeDelete(run, "Pod", strconv.Itoa(i))
	}
	for i := range kinds {
		observeDelete(run, fmt.Sprint("Kind", i), "late")
	}
	recorder.End(run, "success", 0, nil)

	got := runsOf(recorder, "web")[0]
	expect.Equal(t, "line after the named pods", got.Writes[maxNames], debugpage.Write{Verb: "delete", Kind: "Pod", Count: pods - maxNames})
	expect.Equal(t, "object of the next kind", got.Writes[maxNames+1].Object, "late")
	expect.Equal(t, "dropped writes", got.DroppedWrites, maxNames+1+kinds-maxWrites)
	expect.Equal(t, "dropped fields", got.Causes[0].DroppedFields, fields-maxShownFields)
}

// A full Recorder counts the objects that it drops, and an object that returns may lack runs.
func TestDroppedObjectsAreCounted(t *testing.T) {
	recorder := newShownRecorder()
	play(recorder, "healthy", script{})
	for i := range maxObjects + 1 {
		play(recorder, strconv.Itoa(i), script{err: errors.New("broken")})
	}
	state := recorder.State()
	expect.Equal(t, "dropped objects", state.Dropped, 2)
	expect.Equal(t, "dropped objects that were failing", state.DroppedFailing, 1)

	play(recorder, "healthy", script{})

	objects := recorder.State().Objects
	expect.Equal(t, "the last object", objects[maxObjects-1].Name, "healthy")
	expect.Equal(t, "it may lack runs", objects[maxObjects-1].MayLackRuns, true)
}

// Any number of short-lived objects cannot push out the record of one that exists, even if that has
// been idle all the time.
func TestDeletedObjectsAreDroppedFirst(t *testing.T) {
	recorder := newShownRecorder()
	play(recorder, "idle", script{})
	play(recorder, "lost a pod", script{updated: "pod", event: priorityqueue.Deleted})
	play(recorder, "recreated", script{updated: "recreated", event: priorityqueue.Deleted})
	play(recorder, "recreated", script{updated: "recreated", event: priorityqueue.Created})

	for i := range 2 * maxObjects {
		job := fmt.Sprint("short-lived-", i)
		play(recorder, job, script{updated: job, event: priorityqueue.Deleted})
		play(recorder, job, script{updated: "its pod", event: priorityqueue.Deleted})
	}

	var existing []string
	for _, o := range recorder.State().Objects {
		if !strings.HasPrefix(o.Name, "short-lived-") {
			existing = append(existing, o.Name)
		}
	}
	expect.Equal(t, "existing objects with a record", existing, []string{"idle", "lost a pod", "recreated"})
}

// When the runs exceed maxBytes, idle objects lose their older runs, but none loses its state.
func TestLargeRunsCostIdleObjectsTheirOlderRuns(t *testing.T) {
	const objects = 200 // with maxRuns errors of maxError each, that is twice maxBytes
	recorder := newShownRecorder()
	for i := range objects * maxRuns {
		play(recorder, strconv.Itoa(i/maxRuns), script{err: fmt.Errorf("%0*d", maxError, i)})
	}

	idlest, latest := runsOf(recorder, "0"), runsOf(recorder, strconv.Itoa(objects-1))
	expect.Equal(t, "objects", len(recorder.State().Objects), objects)
	expect.Equal(t, "runs of the idlest object", len(idlest), 1)
	expect.Equal(t, "its dropped runs", idlest[0].DroppedBefore, maxRuns-1)
	expect.Equal(t, "runs of the latest object", len(latest), maxRuns)
}

// churn reconciles each of the objects so many times in a row, with an edit as the cause and some
// deletions as the result. It is slow enough that no object is examined for a loop.
func churn(recorder *Recorder[string], objects, runs, deletes int) {
	for object := range objects {
		key := fmt.Sprint("default/web-", object)
		for i := range runs {
			clear(recorder.counts)
			play(recorder, key, script{updated: key, fields: []string{fmt.Sprint("spec.field", i)}, deletes: deletes})
		}
	}
}

func liveHeap() int {
	var stats runtime.MemStats
	ForgetAuthors() // their table belongs to the process, and has a limit of its own
	runtime.GC()
	runtime.ReadMemStats(&stats)
	return int(stats.HeapAlloc)
}

// The guide promises that the record of a controller stays below 20 MB.
func TestMemoryIsBounded(t *testing.T) {
	recorder, before := newShownRecorder(), liveHeap()

	churn(recorder, 600, 4, 100) // would take 35 MB without a limit

	if kept := liveHeap() - before; kept > 20e6 {
		t.Errorf("the record takes %d bytes, want at most 20 MB", kept)
	}
	runtime.KeepAlive(recorder)
}

// BenchmarkChurn reports the memory of the record after churn, and the time to serve the overview
// as HTML. Neither may grow with the number of objects or runs.
func BenchmarkChurn(b *testing.B) {
	tests := []struct{ objects, runs, deletes int }{
		{objects: 500, runs: 25, deletes: 2},
		{objects: 500, runs: 100, deletes: 2},
		{objects: 5000, runs: 25, deletes: 2},
		{objects: 500, runs: 5, deletes: 100},
		{objects: 5000, runs: 5, deletes: 100},
	}
	for _, tc := range tests {
		b.Run(fmt.Sprintf("objects=%d/runs=%d/writes=%d", tc.objects, tc.runs, tc.deletes), func(b *testing.B) {
			recorder, before := newShownRecorder(), liveHeap()
			churn(recorder, tc.objects, tc.runs, tc.deletes)
			kept := liveHeap() - before

			page := debugpage.New(func() debugpage.Process { return debugpage.Process{} })
			page.Show(recorder, true)
			request := httptest.NewRequest(http.MethodGet, debugpage.Path, nil)
			request.Header.Set("Accept", "text/html")
			for b.Loop() {
				page.ServeHTTP(httptest.NewRecorder(), request)
			}
			b.ReportMetric(float64(kept)/1e6, "MB-kept")
		})
	}
}
