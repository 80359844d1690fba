// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package history

import (
	"fmt"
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

// A Recorder's memory must stay bounded. This test exceeds each limit that State does not show, and
// expects the limit's value.
func TestEachLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const runsToBeFollowed = 5
		recorder := newRecorder("limits", logr.Discard())
		longKey := strings.Repeat("x", 1000)
		recordSuccesses(recorder, longKey, runsToBeFollowed)
		followed := recorder.objects[longKey]

		// Too many keys, and too many different loops.
		for i := range 5000 {
			recordSuccesses(recorder, strconv.Itoa(i), runsToBeFollowed)
			recorder.report(followed, &loop{fields: strconv.Itoa(i)}, 1)
		}
		expect.Equal(t, "objects", len(recorder.objects), 500)
		expect.Equal(t, "counted keys", len(recorder.counts), 4096)
		expect.Equal(t, "logged loops", len(recorder.logged), 100)
		expect.Equal(t, "length of a name", len(followed.name), 400)

		// One reconcile with too many events and writes.
		const events, writesPerKind = 150, 100
		run := recorder.Begin(takeAfterLargeUpdates(recorder, longKey, events), time.Now())
		for i := range 5000 {
			observeDelete(run, fmt.Sprint("Kind", i/writesPerKind), strconv.Itoa(i))
		}
		recorder.End(run, "success", 0, nil)
		observeDelete(run, "Kind0", "late") // A write after End must not be counted.

		values, writes := run.events[0].values, run.record.Writes
		expect.Equal(t, "events", len(run.events), 100)
		expect.Equal(t, "effects", len(run.effects), 100)
		expect.Equal(t, "change in the queue", run.causes[0].Change, nil)
		expect.Equal(t, "fields of an event", len(values), 10)
		expect.Equal(t, "length of a path", len(values[0].path), 120)
		expect.Equal(t, "lines about writes", len(writes), 1)
		expect.Equal(t, "fields of a window", len(followed.window.fields), 200)
		expect.Equal(t, "versions", versions.Len(), 4096)

		// Without the debug page, nobody reads the names of the objects.
		expect.Equal(t, "causes", run.record.Causes, []debugpage.Cause{{Event: "updated", Count: events}})

		// Idle objects make room for new ones.
		time.Sleep(period)
		recordSuccesses(recorder, "next", runsToBeFollowed)
		expect.Equal(t, "objects after a pause", len(recorder.objects), 1)
	})
}

// takeAfterLargeUpdates queues key for the updates of n ConfigMaps, and takes it from the queue.
// Each update adds 20 fields with very long names.
func takeAfterLargeUpdates(recorder *Recorder[string], key string, n int) priorityqueue.Taken[string] {
	before := &corev1.ConfigMap{Data: map[string]string{"z": ""}} // An empty map changes as one field.
	data := map[string]string{}
	for i := range 20 {
		data[strconv.Itoa(i)+strings.Repeat("x", 1000)] = ""
	}
	queue := priorityqueue.New[string]("").(priorityqueue.Causal[string])
	defer queue.ShutDown()

	for i := range n {
		after := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Name: strconv.Itoa(i)}, Data: data}
		// The Recorder compares fields only for objects in its focus.
		recorder.objects[key].window.focus.add(target{kind: "ConfigMap", name: after.Name})
		change := recorder.Describe(key, NewEvent(priorityqueue.Updated, before, after))
		cause := priorityqueue.Cause{Source: "test", Event: priorityqueue.Updated, Change: change}
		queue.AddWithCause(priorityqueue.AddOpts{}, cause, key)
	}
	taken, _ := queue.Take()
	return taken
}

// observeDelete reports a successful Delete to run.
func observeDelete(run *Run, kind, name string) {
	gvk := schema.GroupVersionKind{Kind: kind}
	respond := run.ObserveWrite(client.Write{Verb: client.VerbDelete, GroupVersionKind: gvk, Name: name})
	respond(client.Outcome{})
}

// runsOften counts one reconcile of a key. When its table is full, it ignores only new keys.
func TestKnownKeyIsCountedWhenNoMoreKeysFit(t *testing.T) {
	recorder := newRecorder("limits", logr.Discard())
	now := time.Now()
	for i := range maxCounted {
		recorder.runsOften(fmt.Sprint("known-", i), now)
	}

	for run := 2; run <= oftenRuns; run++ {
		when := fmt.Sprint(" at reconcile ", run)
		expect.Equal(t, "known key runs often"+when, recorder.runsOften("known-0", now), run == oftenRuns)
		expect.Equal(t, "new key runs often"+when, recorder.runsOften("new", now), false)
	}
}
