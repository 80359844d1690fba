// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package history

import (
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/go-logr/logr"
	"github.com/go-logr/logr/funcr"
	"github.com/prometheus/client_golang/prometheus"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/priorityqueue"
	"github.com/wherry-dev/wherry/internal/expect"
)

// simulatedKey is the only key that a simulation reconciles.
const simulatedKey = "web"

var errConflict = apierrors.NewConflict(schema.GroupResource{}, "web", errors.New("modified"))

func newRecorder(controller string, logger logr.Logger) *Recorder[string] {
	return New[string](controller, logger, prometheus.NewCounter(prometheus.CounterOpts{Name: "loops"}))
}

// recordSuccesses reports n successful reconciles of key.
func recordSuccesses(recorder *Recorder[string], key string, n int) {
	for range n {
		if run := recorder.Begin(priorityqueue.Taken[string]{Key: key}, time.Now()); run != nil {
			recorder.End(run, "success", 0, nil)
		}
	}
}

// A simulation feeds events and reconciles to the Recorder of the controller "a", without a server.
// It sleeps, so use it inside synctest.Test. In this example, an outside client deletes a Pod in
// each round, and the controller creates it again:
//
//	sim.repeatForPeriods(1, remove("Pod/app"), reconcile(create("Pod/app")))
type simulation struct {
	*Recorder[string]
	round    int                                   // how often repeatForPeriods has done its steps
	stored   map[string]*unstructured.Unstructured // by "Kind/name"
	logLines []string
	verdicts []*loop // for each period that has ended, the loop that was found or nil

	causes      []priorityqueue.Cause // of the next reconcile
	latestEvent *Event
	writer      *Run // the reconcile in progress; nil while an outside client writes

	// The result of the reconcile in progress.
	requeueAfter time.Duration
	err          error
}

func newSimulation() *simulation {
	ForgetAuthors()
	s := &simulation{stored: map[string]*unstructured.Unstructured{}}
	logger := funcr.New(func(_, line string) { s.logLines = append(s.logLines, line) }, funcr.Options{})
	s.Recorder = newRecorder("a", logger)
	return s
}

// A step is one action in a simulation.
type step func(*simulation)

func (s *simulation) do(steps ...step) {
	for _, action := range steps {
		action(s)
	}
}

func (s *simulation) repeat(n int, action step) {
	for range n {
		action(s)
	}
}

// repeatForPeriods does steps in rounds until the Recorder has judged n more periods.
func (s *simulation) repeatForPeriods(n int, steps ...step) {
	end := len(s.verdicts) + n
	for len(s.verdicts) < end {
		s.do(steps...)
		s.round++
	}
}

func inOrder(steps ...step) step {
	return func(s *simulation) { s.do(steps...) }
}

// everyNth does steps only in the rounds 0, n, 2n and so on.
func everyNth(n int, steps ...step) step {
	return func(s *simulation) {
		if s.round%n == 0 {
			s.do(steps...)
		}
	}
}

// reconcile waits 100ms, and then does steps within one reconcile of the controller.
func reconcile(steps ...step) step { return reconcileAfter(100*time.Millisecond, steps...) }

// reconcileAfter is reconcile with another delay.
func reconcileAfter(delay time.Duration, steps ...step) step {
	return func(s *simulation) {
		time.Sleep(delay)
		run := s.Begin(priorityqueue.Taken[string]{Key: simulatedKey}, time.Now())
		causes := s.causes
		s.causes = nil
		s.requeueAfter, s.err = 0, nil

		s.writer = run
		s.do(steps...)
		s.writer = nil
		if run == nil {
			return // The key has not yet run often enough to be recorded.
		}

		run.causes = causes
		window := run.object.window
		s.End(run, "success", s.requeueAfter, s.err)
		if periodEnded := window != run.object.window; periodEnded {
			s.verdicts = append(s.verdicts, window.loop())
		}
	}
}

// asController does steps within a reconcile of another controller of the same process.
func asController(name string, steps ...step) step {
	return func(s *simulation) {
		s.writer = &Run{controller: name}
		s.do(steps...)
		s.writer = nil
	}
}

// wokenByLatestEvent, within asController, makes the latest event the cause of that reconcile.
func wokenByLatestEvent(s *simulation) {
	s.latestEvent.identify()
	s.writer.events = append(s.writer.events, s.latestEvent.glimpsed)
}

// enqueue adds a cause without an object to the next reconcile.
func enqueue(event priorityqueue.Event) step {
	return func(s *simulation) { s.causes = append(s.causes, priorityqueue.Cause{Event: event, Count: 1}) }
}

// requeueAfter sets the result of the reconcile in progress. It does not delay the next one.
func requeueAfter(delay time.Duration) step {
	return inOrder(enqueue(priorityqueue.Requeued), func(s *simulation) { s.requeueAfter = delay })
}

func returnError(s *simulation) { s.err = errors.New("reconcile failed") }

// object returns the object with the id "Kind/name", and adds it if necessary. In the name, {n}
// stands for the number of this round and {n-1} for the previous one. Only Pods have an owner.
func (s *simulation) object(id string) *unstructured.Unstructured {
	id = strings.ReplaceAll(id, "{n}", strconv.Itoa(s.round))
	id = strings.ReplaceAll(id, "{n-1}", strconv.Itoa(s.round-1))
	if obj := s.stored[id]; obj != nil {
		return obj
	}

	// The Recorder compares maps key by key only if they are not empty.
	obj := &unstructured.Unstructured{Object: map[string]any{
		"data":   map[string]any{"filler": ""},
		"spec":   map[string]any{"filler": ""},
		"status": map[string]any{"filler": ""},
	}}
	kind, name, _ := strings.Cut(id, "/")
	obj.SetKind(kind)
	obj.SetName(name)
	if kind == "Pod" {
		obj.SetOwnerReferences([]metav1.OwnerReference{{Name: simulatedKey}})
	}
	s.stored[id] = obj
	return obj
}

// observeWrite reports a write to the reconcile in progress, if there is one.
func (s *simulation) observeWrite(id string, write client.Write, outcome client.Outcome) {
	if s.writer == nil {
		return
	}
	obj := s.object(id)
	write.GroupVersionKind, write.Name = obj.GroupVersionKind(), obj.GetName()
	respond := s.writer.ObserveWrite(write)
	respond(outcome)
}

// deliverEvent sends a watch event. The controller watches every kind except Secrets.
func (s *simulation) deliverEvent(event priorityqueue.Event, before, after *unstructured.Unstructured) {
	s.latestEvent = NewEvent(event, before, after)
	if after.GetKind() != "Secret" {
		change := s.Describe(simulatedKey, s.latestEvent)
		s.causes = append(s.causes, priorityqueue.Cause{Event: event, Count: 1, Change: change})
	}
}

// patch sets a field with a path of two parts, such as "spec.size", to its value for this round.
func patch[T string | int64](id, path string, valueIn func(round int) T) step {
	return func(s *simulation) {
		obj := s.object(id)
		before := obj.DeepCopy()
		section, name, _ := strings.Cut(path, ".")
		obj.Object[section].(map[string]any)[name] = valueIn(s.round)
		obj.SetResourceVersion(fmt.Sprint(clock.Add(1)))

		write := client.Write{Verb: client.VerbPatch}
		if section == "status" {
			write.SubResource = "status"
		}
		s.observeWrite(id, write, client.Outcome{Object: obj})
		s.deliverEvent(priorityqueue.Updated, before, obj)
	}
}

func create(id string) step {
	return func(s *simulation) {
		obj := s.object(id)
		obj.SetResourceVersion(fmt.Sprint(clock.Add(1)))
		created := client.Outcome{Object: obj, StatusCode: http.StatusCreated}
		s.observeWrite(id, client.Write{Verb: client.VerbCreate}, created)
		s.deliverEvent(priorityqueue.Created, nil, obj)
	}
}

func remove(id string) step {
	return func(s *simulation) {
		s.observeWrite(id, client.Write{Verb: client.VerbDelete}, client.Outcome{})
		s.deliverEvent(priorityqueue.Deleted, nil, s.object(id))
	}
}

func deleteAllOf(kind, namespace string) step {
	write := client.Write{Verb: client.VerbDeleteAllOf, Namespace: namespace}
	return func(s *simulation) { s.observeWrite(kind, write, client.Outcome{}) }
}

func updateWithConflict(s *simulation) {
	s.observeWrite("Widget/web", client.Write{Verb: client.VerbUpdate}, client.Outcome{Err: errConflict})
}

// These functions give patch the value of a field in each round.

func currentTime(int) string       { return time.Now().Format(time.RFC3339Nano) }
func risingNumber(round int) int64 { return int64(round) }

// newText spells the round with letters, because digits would make the text a counter.
func newText(round int) string {
	return "text " + strings.Map(func(digit rune) rune { return digit - '0' + 'a' }, strconv.Itoa(round))
}

// countIn returns a text with the round in the place of %d.
func countIn(format string) func(int) string {
	return func(round int) string { return fmt.Sprintf(format, round) }
}

func constant(text string) func(int) string {
	return func(int) string { return text }
}

// cycleOf goes through n different texts again and again.
func cycleOf(n int) func(int) string {
	return func(round int) string { return newText(round % n) }
}

// reorderedText returns the same letters in another order each round.
func reorderedText(round int) string {
	const letters = "abcdefghijkl"
	cut := round % len(letters)
	return letters[cut:] + letters[:cut]
}

// wantEqual is expect.Equal under the name that fields_test.go uses.
func wantEqual[T any](t *testing.T, what string, got, want T) {
	t.Helper()
	expect.Equal(t, what, got, want)
}
