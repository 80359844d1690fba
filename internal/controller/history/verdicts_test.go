// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package history

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/priorityqueue"
	"github.com/wherry-dev/wherry/internal/expect"
)

// A loopCase repeats one round of steps for a period of five seconds, and says which loop the
// Recorder must then find. Steps inside reconcile(...) are the controller's, and the others are an
// outside client's. There is one reconcile every 100ms, and {n} in a name is the round's number.
type loopCase struct {
	round step
	want  *loop
}

// expectLoops runs each case in a new simulation.
func expectLoops(t *testing.T, tests map[string]loopCase) {
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				sim := newSimulation()

				sim.repeatForPeriods(1, test.round)

				expect.Equal(t, "loop", sim.verdicts[0], test.want)
			})
		})
	}
}

// expectNoLoop checks that repeating round is not taken for a loop.
func expectNoLoop(t *testing.T, name string, round ...step) {
	expectLoops(t, map[string]loopCase{name: {round: inOrder(round...), want: nil}})
}

// loopOn returns a loop that involves the given fields of the object "Kind/name", or of a "Kind".
func loopOn(why reason, id string, fields ...string) *loop {
	kind, name, _ := strings.Cut(id, "/")
	return &loop{reason: why, kind: kind, object: name, fields: strings.Join(fields, ", ")}
}

// orProgress marks a loop that could also be useful work, and is reported only if it persists.
func (l loop) orProgress() *loop {
	l.doubtful = true
	return &l
}

func (l loop) withController(name string) *loop {
	l.other = name
	return &l
}

func (l loop) onlyReordered() *loop {
	l.reorders = true
	return &l
}

const (
	owner = "Widget/web" // the object that is reconciled
	child = "Pod/app"
)

var (
	writeStatusTime = patch(owner, "status.at", currentTime)
	editChildSpec   = patch(child, "spec.a", newText)
	editChildStatus = patch(child, "status.a", newText)
	childSucceeds   = patch(child, "status.succeeded", risingNumber)
	channelEvent    = enqueue(priorityqueue.Generic)
	requeueSoon     = requeueAfter(time.Millisecond)
	requeueAtOnce   = requeueAfter(time.Nanosecond)

	statusTimeLoop = loopOn(ownWrite, owner, "status.at")
)

// A controller that wakes itself with each write is in a loop. But a rising number, or a status
// that is always new, may record the steps of a long task.
func TestOwnWritesAreALoopUnlessTheyCanBeProgress(t *testing.T) {
	expectLoops(t, map[string]loopCase{
		"timestamp in the status": {
			round: reconcile(writeStatusTime),
			want:  statusTimeLoop,
		},
		"status alternates": {
			round: reconcile(patch(owner, "status.a", cycleOf(2))),
			want:  loopOn(ownWrite, owner, "status.a"),
		},
		"status cycles through five phases": {
			round: reconcile(patch(owner, "status.a", cycleOf(5))),
			want:  loopOn(ownWrite, owner, "status.a"),
		},
		"status changes only its order": {
			round: reconcile(patch(owner, "status.a", reorderedText)),
			want:  loopOn(ownWrite, owner, "status.a").onlyReordered(),
		},
		"a rising generation is not progress": {
			round: reconcile(patch(owner, "status.observedGeneration", risingNumber)),
			want:  loopOn(ownWrite, owner, "status.observedGeneration"),
		},
		"new text in the spec": {
			round: reconcile(patch(owner, "spec.a", newText)),
			want:  loopOn(ownWrite, owner, "spec.a"),
		},
		"rising number in the spec": {
			round: reconcile(patch(owner, "spec.a", risingNumber)),
			want:  loopOn(ownWrite, owner, "spec.a").orProgress(),
		},
		"new text in the status": {
			round: reconcile(patch(owner, "status.a", newText)),
			want:  loopOn(ownWrite, owner, "status.a").orProgress(),
		},
	})
}

// A ConfigMap or an annotation can hold only texts, so a text in which a number rises is a counter
// too. A copy of a version is not, because that also rises in a loop.
func TestCounterInATextCanBeProgress(t *testing.T) {
	const notes = "ConfigMap/notes"
	expectLoops(t, map[string]loopCase{
		"only a number": {
			round: reconcile(patch(notes, "data.step", countIn("%d"))),
			want:  loopOn(ownWrite, notes, "data.step").orProgress(),
		},
		"a number among words": {
			round: reconcile(patch(notes, "data.step", countIn("step %d of 200"))),
			want:  loopOn(ownWrite, notes, "data.step").orProgress(),
		},
		"a number and a timestamp": {
			round: reconcile(patch(notes, "data.at", currentTime), patch(notes, "data.step", countIn("%d"))),
			want:  loopOn(ownWrite, notes, "data.at", "data.step").orProgress(),
		},
		"a Unix time": {
			round: reconcile(patch(notes, "data.at", countIn("1700000%03d"))),
			want:  loopOn(ownWrite, notes, "data.at"),
		},
		"a resourceVersion": {
			round: reconcile(patch(notes, "data.resourceVersion", countIn("%d"))),
			want:  loopOn(ownWrite, notes, "data.resourceVersion"),
		},
		"two numbers in turns": {
			round: reconcile(patch(notes, "data.step", func(round int) string { return fmt.Sprint(round % 2) })),
			want:  loopOn(ownWrite, notes, "data.step"),
		},
	})
}

// A loop names all frequently written fields of one object. The controller's own counter excuses a
// timestamp in the status, but neither one in the spec nor constant errors.
func TestLoopsOfSeveralOwnWrites(t *testing.T) {
	raiseCounter := patch(owner, "status.n", risingNumber)
	expectLoops(t, map[string]loopCase{
		"counter and a timestamp in the status": {
			round: reconcile(writeStatusTime, raiseCounter),
			want:  loopOn(ownWrite, owner, "status.at", "status.n").orProgress(),
		},
		"counter and a timestamp in the spec": {
			round: reconcile(raiseCounter, patch(owner, "spec.a", currentTime)),
			want:  loopOn(ownWrite, owner, "spec.a", "status.n"),
		},
		"every reconcile fails": {
			round: reconcile(raiseCounter, returnError),
			want:  loopOn(failedWrite, owner, "status.n"),
		},
		"only half of the reconciles fail": {
			round: reconcile(writeStatusTime, everyNth(2, returnError)),
			want:  statusTimeLoop,
		},
		"another client raises the counter": {
			round: inOrder(reconcile(writeStatusTime), everyNth(12, raiseCounter)),
			want:  statusTimeLoop,
		},
		"first field is reordered": {
			round: reconcile(patch(owner, "spec.a", reorderedText), writeStatusTime),
			want:  loopOn(ownWrite, owner, "spec.a", "status.at").onlyReordered(),
		},
		"second field is reordered": {
			round: reconcile(patch(owner, "status.b", reorderedText), writeStatusTime),
			want:  loopOn(ownWrite, owner, "status.at", "status.b").onlyReordered(),
		},
		"a spec is named rather than another object's status": {
			round: reconcile(writeStatusTime, patch(child, "spec.a", currentTime)),
			want:  loopOn(ownWrite, child, "spec.a"),
		},
		"a field that rarely changes is not named": {
			round: reconcile(writeStatusTime, everyNth(7, patch(owner, "spec.a", currentTime))),
			want:  statusTimeLoop,
		},
	})
}

// Writing a timestamp in each reconcile is not a loop as long as each also edits a different
// object.
func TestWorkingThroughNewObjectsIsProgress(t *testing.T) {
	editNextPod := patch("Pod/{n}", "spec.a", newText)
	editFirst25Pods := func(s *simulation) {
		if s.round < 25 {
			s.do(editNextPod)
		}
	}
	recordEvent := func(s *simulation) { s.observeWrite("Event/{n}", client.Write{}, client.Outcome{}) }

	expectNoLoop(t, "another Pod each time", reconcile(editNextPod, writeStatusTime))
	expectLoops(t, map[string]loopCase{
		"progress ends halfway": {round: reconcile(editFirst25Pods, writeStatusTime), want: statusTimeLoop},
		"Events do not count":   {round: reconcile(recordEvent, writeStatusTime), want: statusTimeLoop},
	})
}

// Writes are not a loop if outside causes are frequent enough to explain the reconciles.
func TestWritesThatFollowNewsAreNoLoop(t *testing.T) {
	const unnamedCause priorityqueue.Event = 0
	reconcileStatus, reconcileChild := reconcile(writeStatusTime), reconcile(editChildSpec)

	expectNoLoop(t, "channel source", channelEvent, reconcileStatus)
	expectNoLoop(t, "custom source", enqueue(unnamedCause), reconcileStatus)
	expectNoLoop(t, "event for every fourth reconcile", everyNth(4, channelEvent), reconcileStatus)
	expectNoLoop(t, "client changes the child", editChildStatus, reconcileStatus)
	expectNoLoop(t, "controller changes the child", asController("b", editChildStatus), reconcileStatus)
	expectNoLoop(t, "client sometimes writes the same field",
		everyNth(11, patch(owner, "status.at", newText)), reconcileStatus)
	expectNoLoop(t, "timer before each write", reconcileChild, reconcile(requeueAfter(time.Second)))
	expectNoLoop(t, "unknown cause before each write", reconcileChild, reconcile())
	expectNoLoop(t, "idle reconciles and occasional events",
		everyNth(6, channelEvent), reconcileStatus, reconcile(requeueSoon))

	expectLoops(t, map[string]loopCase{
		"event for only every tenth reconcile": {
			round: inOrder(everyNth(10, channelEvent), reconcileStatus),
			want:  statusTimeLoop,
		},
		"idle reconciles between new values": {
			round: inOrder(reconcileChild, reconcile(requeueSoon)),
			want:  loopOn(ownWrite, child, "spec.a").orProgress(),
		},
		"idle reconciles between timestamps": {
			round: inOrder(reconcileStatus, reconcile(requeueSoon)),
			want:  statusTimeLoop,
		},
		"a reconcile with a conflict is not idle": {
			round: inOrder(reconcileChild, reconcile(updateWithConflict, requeueSoon)),
			want:  loopOn(ownWrite, child, "spec.a"),
		},
	})
}

// A change to a child or a status right after the controller's write is not an outside cause.
func TestReactionsToOwnWritesDoNotHideALoop(t *testing.T) {
	reconcileChild, reconcileSpec := reconcile(editChildSpec), reconcile(patch(owner, "spec.a", currentTime))
	expectLoops(t, map[string]loopCase{
		"child's status reacts": {
			round: inOrder(reconcileChild, editChildStatus),
			want:  loopOn(ownWrite, child, "spec.a"),
		},
		"child's spec reacts": {
			round: inOrder(reconcileChild, patch(child, "spec.b", newText)),
			want:  loopOn(ownWrite, child, "spec.a"),
		},
		"child's reactions cause conflicts": {
			round: inOrder(reconcileChild, editChildStatus,
				reconcile(updateWithConflict), patch(child, "status.b", newText)),
			want: loopOn(ownWrite, child, "spec.a"),
		},
		"owner's status reacts": {
			round: inOrder(reconcileSpec, writeStatusTime),
			want:  loopOn(ownWrite, owner, "spec.a"),
		},
	})

	expectNoLoop(t, "child completes its work", reconcileChild, childSucceeds)
	expectNoLoop(t, "rollout in steps", reconcile(everyNth(2, editChildSpec), writeStatusTime), editChildStatus)
	expectNoLoop(t, "user edits another field", reconcileSpec, patch(owner, "spec.b", newText))
}

// Two writers are in a loop if they undo each other's work at least five times, and in at least
// one reconcile of eight. If the other's values are always new, they may be requests to process.
func TestLoopsOfTwoWriters(t *testing.T) {
	setOurs := patch(child, "spec.b", constant("ours"))
	setTheirs := patch(child, "spec.b", constant("theirs"))
	setNewValue := patch(child, "spec.b", newText)
	fight := loopOn(contested, child, "spec.b")
	expectLoops(t, map[string]loopCase{
		"fight over a field": {
			round: inOrder(setTheirs, reconcile(setOurs)),
			want:  fight,
		},
		"fight while another field changes": {
			round: inOrder(setTheirs, editChildSpec, reconcile(setOurs)),
			want:  fight,
		},
		"fight with a controller": {
			round: inOrder(asController("b", setTheirs), reconcile(setOurs)),
			want:  fight.withController("b"),
		},
		"client's values are new": {
			round: inOrder(setNewValue, reconcile(setOurs)),
			want:  fight.orProgress(),
		},
		"a possible fight outranks fast requeues": {
			round: inOrder(setNewValue, reconcile(setOurs, requeueAtOnce)),
			want:  fight.orProgress(),
		},
		"a certain loop outranks a possible fight": {
			round: inOrder(setNewValue, remove("Pod/b"), reconcile(setOurs, create("Pod/b"))),
			want:  loopOn(contestedObject, "Pod/b"),
		},
		"client deletes what the controller creates": {
			round: inOrder(remove(child), reconcile(create(child))),
			want:  loopOn(contestedObject, child),
		},
		"controller deletes what another creates": {
			round: inOrder(asController("b", create(child)), reconcile(writeStatusTime, remove(child))),
			want:  loopOn(contestedObject, child).withController("b"),
		},
	})

	expectNoLoop(t, "one reconcile of nine", everyNth(9, setTheirs), reconcile(everyNth(9, setOurs)))
	expectNoLoop(t, "only four times",
		everyNth(5, setTheirs), reconcileAfter(300*time.Millisecond, everyNth(5, setOurs)))
	expectNoLoop(t, "controller rarely writes",
		setTheirs, patch(child, "spec.b", cycleOf(2)), reconcile(everyNth(12, setOurs)))
	expectNoLoop(t, "controller's values are new", setTheirs, reconcile(setNewValue))
	expectNoLoop(t, "both write the same values", setTheirs, setOurs, reconcile(setTheirs, setOurs))
	expectNoLoop(t, "client deletes and creates", remove(child), reconcile(), create(child), reconcile())
}

func TestControllersThatWakeEachOtherAreALoop(t *testing.T) {
	wakeNext := patch("Secret/b", "spec.a", currentTime) // Only the other controllers watch Secrets.
	bResponds := asController("b", wokenByLatestEvent, writeStatusTime)
	ringWithB := loopOn(ring, owner, "status.at").withController("b")
	expectLoops(t, map[string]loopCase{
		"two controllers": {round: inOrder(reconcile(wakeNext), bResponds), want: ringWithB},
		"with errors":     {round: inOrder(reconcile(wakeNext, returnError), bResponds), want: ringWithB},
		"three controllers": {
			round: inOrder(reconcile(wakeNext), asController("c", wokenByLatestEvent, wakeNext), bResponds),
			want:  ringWithB,
		},
		"with new values": {
			round: inOrder(reconcile(wakeNext),
				asController("b", wokenByLatestEvent, patch(owner, "spec.a", newText))),
			want: loopOn(ring, owner, "spec.a").withController("b").orProgress(),
		},
	})

	expectNoLoop(t, "something else wakes b", reconcile(wakeNext), asController("b", writeStatusTime))
}

// A controller is in a loop if it deletes what it has just created, or if each object that it
// creates makes it create another of the same kind.
func TestLoopsOfCreations(t *testing.T) {
	replaceChild := reconcile(remove(child), create(child))
	createNextPod, createNextSecret := create("Pod/{n}"), create("Secret/{n}")
	expectLoops(t, map[string]loopCase{
		"replaced in one reconcile": {
			round: replaceChild,
			want:  loopOn(recreated, child),
		},
		"replaced in two reconciles": {
			round: inOrder(reconcile(remove(child)), reconcile(create(child))),
			want:  loopOn(recreated, child),
		},
		"replaced while the Pod starts": {
			round: inOrder(replaceChild, editChildStatus),
			want:  loopOn(recreated, child),
		},
		"DeleteAllOf": {
			round: reconcile(deleteAllOf("Pod", ""), create(child)),
			want:  loopOn(recreated, child),
		},
		"DeleteAllOf in a namespace": {
			round: reconcile(deleteAllOf("Pod", "default"), create(child)),
			want:  loopOn(recreated, child),
		},
		"generated names": {
			round: reconcile(remove("Pod/{n-1}"), createNextPod),
			want:  loopOn(recreated, "Pod/53"), // the last one deleted; the period ends in round 54
		},
		"more names than maxTracked": {
			round: reconcileAfter(10*time.Millisecond, remove("Pod/{n-1}"), createNextPod),
			want:  loopOn(recreated, "Pod/503"), // the period ends in round 504
		},
		"ever more Pods, each after an unwatched Secret": {
			round: reconcile(createNextSecret, createNextPod),
			want:  loopOn(growing, "Pod").orProgress(),
		},
		"ever more Pods, each before an unwatched Secret": {
			round: reconcile(createNextPod, createNextSecret),
			want:  loopOn(growing, "Pod").orProgress(),
		},
	})

	expectNoLoop(t, "DeleteAllOf another kind", reconcile(deleteAllOf("Job", ""), createNextPod))
	expectNoLoop(t, "replaced after the Pod succeeds", replaceChild, childSucceeds)
	expectNoLoop(t, "replaced after an idle reconcile", replaceChild, reconcile(requeueSoon))
	expectNoLoop(t, "replaced after an outside event", replaceChild, channelEvent)
	expectNoLoop(t, "rolling update", reconcile(remove("Pod/old-{n}"), createNextPod))
	expectNoLoop(t, "one Secret for each new Job", create("Job/{n}"), reconcile(createNextSecret))
}

// A RequeueAfter of up to 10ms is a loop if there are at least ten reconciles in a period.
func TestLoopsOfRequeues(t *testing.T) {
	const fast = 50 * time.Millisecond
	requeueLoop := &loop{reason: requeued}
	expectLoops(t, map[string]loopCase{
		"after 10ms":     {round: reconcile(requeueAfter(10 * time.Millisecond)), want: requeueLoop},
		"ten reconciles": {round: reconcileAfter(600*time.Millisecond, requeueAtOnce), want: requeueLoop},
		"fast polling":   {round: reconcileAfter(fast, requeueAfter(fast)), want: requeueLoop.orProgress()},
		"a change each time": {
			round: reconcile(requeueAtOnce, patch("Secret/a", "spec.a", newText)),
			want:  requeueLoop.orProgress(),
		},
	})

	expectNoLoop(t, "after 11ms", reconcile(requeueAfter(11*time.Millisecond)))
	expectNoLoop(t, "nine reconciles", reconcileAfter(700*time.Millisecond, requeueAtOnce))
	expectNoLoop(t, "a new object each time", reconcile(requeueAtOnce, create("Secret/{n}")))
	expectNoLoop(t, "fast retries", reconcileAfter(fast, requeueAtOnce, returnError))
	expectNoLoop(t, "fast outside events", reconcileAfter(fast, channelEvent))
}

// Frequent events that lead to no write are reported, unless they change a status that the
// controller may be waiting for. If the controller is busy more than half of the time and one
// object changes with each reconcile, it probably writes through a client that is not traced.
func TestLoopsWithoutWrites(t *testing.T) {
	slowReconcile := reconcile(func(*simulation) { time.Sleep(100*time.Millisecond + time.Nanosecond) })
	heartbeat := patch("Lease/a", "spec.at", currentTime)
	expectLoops(t, map[string]loopCase{
		"heartbeats": {
			round: inOrder(heartbeat, reconcile()),
			want:  loopOn(ignored, "Lease", "spec.at"),
		},
		"heartbeats in a status": {
			round: inOrder(patch("Lease/a", "status.at", currentTime), reconcile()),
			want:  loopOn(ignored, "Lease", "status.at"),
		},
		"heartbeats of two objects": {
			round: inOrder(heartbeat, slowReconcile, patch("Lease/b", "spec.at", currentTime), slowReconcile),
			want:  loopOn(ignored, "Lease", "spec.at"),
		},
		"spec changes": {
			round: inOrder(patch("Lease/a", "spec.a", newText), reconcile()),
			want:  loopOn(ignored, "Lease", "spec.a").orProgress(),
		},
		"timestamp with each slow reconcile": {
			round: inOrder(heartbeat, slowReconcile),
			want:  loopOn(unseenWrite, "Lease/a", "spec.at"),
		},
		"new text with each slow reconcile": {
			round: inOrder(editChildSpec, slowReconcile),
			want:  loopOn(unseenWrite, child, "spec.a").orProgress(),
		},
	})

	textAndTime := func(round int) string { return newText(round/2) + " " + currentTime(round) }
	expectNoLoop(t, "half of the changes are heartbeats", patch(child, "status.a", textAndTime), reconcile())
	expectNoLoop(t, "heartbeats for half of the reconciles", everyNth(2, heartbeat), reconcile())
	expectNoLoop(t, "heartbeats and one write", heartbeat, reconcile(everyNth(30, updateWithConflict)))
	expectNoLoop(t, "heartbeats of a controller", asController("b", heartbeat), reconcile())
	expectNoLoop(t, "status changes", patch("Lease/a", "status.a", newText), reconcile())
	expectNoLoop(t, "managedFields change", patch("Lease/a", managedFields, currentTime), reconcile())
}
