// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package fault

import (
	"context"
	"fmt"
	"net/http"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"

	"github.com/wherry-dev/wherry/controller"
)

// traffic is what the controllers of one run send and receive.
type traffic struct {
	plan plan

	mu       sync.Mutex
	step     int // the current one, 0 before the first
	requests []*request
	numbers  map[string]int              // how many requests have a name
	names    map[string]string           // generated names, to what is stable of them
	events   map[int]map[string]bool     // resources whose events came in each step
	holds    map[string]*hold            // by resource
	leases   map[string]bool             // namespaces with leases that were written
	open     int                         // requests without an answer, and watches that must be opened again
	cut      map[string]int              // of these, the watches, by resource
	reopened int                         // how many requests there were when one of them was opened again
	last     time.Time                   // when something changed last
	met      bool                        // the fault was made
	metIn    int                         // in this step
	version  int64                       // the highest resourceVersion that the controllers have seen
	late     func(context.Context) error // the write that arrives late, nil if there is none
	heldCall func(context.Context)       // the same for an outside call
}

func newTraffic(p plan) *traffic {
	return &traffic{
		plan: p, numbers: map[string]int{}, names: map[string]string{}, events: map[int]map[string]bool{},
		holds: map[string]*hold{}, leases: map[string]bool{}, cut: map[string]int{}, last: time.Now(),
	}
}

// request is a write of the controllers, or a call to a system outside the cluster.
type request struct {
	target
	name      string // without a number
	number    int    // among the requests of that name
	inStep    int    // the same, within its step
	step      int
	process   int
	reconcile types.UID
	cause     string // of the reconcile
	code      int    // of the answer, 0 if there was none
	answer    string
	locked    bool         // it can have a conflict
	version   int64        // of traffic, when it was sent
	changed   bool         // it changed an object
	result    []byte       // that object
	outside   *outsideCall // nil for a write
}

// String returns the name by which plans know the request. It counts within the step, because
// the number of writes that change nothing differs between runs.
func (r *request) String() string { return fmt.Sprintf("%s #%d of step %d", r.name, r.inStep, r.step) }

// begin notes a write that is about to be sent, and returns the fault it gets.
func (t *traffic) begin(ctx context.Context, about target, process int, locked bool) (*request, string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	names := replacerOf(t.names)
	about.namespace, about.name = names.Replace(about.namespace), uidPattern.ReplaceAllString(names.Replace(about.name), "*")
	resource := about.resource
	if about.subresource != "" {
		resource += "/" + about.subresource
	}
	r := &request{target: about, process: process, locked: locked, version: t.version}
	r.name = strings.TrimSpace(about.verb + " " + resource + " " + about.object())
	return r, t.add(ctx, r)
}

// add numbers a request that has a name, and returns the fault it gets. t.mu is locked.
func (t *traffic) add(ctx context.Context, r *request) (fault string) {
	r.step, r.reconcile = t.step, controller.ReconcileIDFromContext(ctx)
	if causes, _ := controller.CausesFromContext(ctx); len(causes) > 0 {
		r.cause = "it was " + causes[0].Event.String()
		if causes[0].Object.Name != "" {
			r.cause = fmt.Sprintf("%s %s was %v", strings.TrimPrefix(causes[0].Source, "kind source: *"), causes[0].Object, causes[0].Event)
		}
	}
	t.numbers[r.name]++
	inStep := fmt.Sprint(r.name, " ", r.step)
	t.numbers[inStep]++
	r.number, r.inStep = t.numbers[r.name], t.numbers[inStep]
	t.requests = append(t.requests, r)
	t.open++
	// A plan without a step counts from the start of the run.
	if t.plan.place != r.String() && t.plan.place != fmt.Sprintf("%s #%d", r.name, r.number) {
		return ""
	}
	t.met, t.metIn = true, t.step
	t.touch()
	return t.plan.fault
}

// end notes the answer to a write.
func (t *traffic) end(r *request, code int, answer string, body []byte) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.open--
	r.code, r.answer = code, answer
	if code < http.StatusOK || code >= http.StatusMultipleChoices {
		return
	}
	var object unstructured.Unstructured
	_ = object.UnmarshalJSON(body) // what is no object has no version, and counts as a change
	version, err := strconv.ParseInt(object.GetResourceVersion(), 10, 64)
	// The answer to the removal of the last finalizer has the old version.
	gone := object.GetDeletionTimestamp() != nil && len(object.GetFinalizers()) == 0 && r.verb != "delete"
	if err == nil && version <= r.version && !gone {
		r.answer += ", no change"
		return
	}
	r.changed, r.result, t.version = true, body, max(t.version, version)
	t.touch()
	if r.verb == "create" && object.GetName() != "" {
		r.answer += " " + object.GetName()
		if prefix := object.GetGenerateName(); prefix != "" {
			t.names[object.GetName()] = replacerOf(t.names).Replace(prefix) + "*"
		}
	}
}

// touch notes that something has changed. t.mu is locked.
func (t *traffic) touch() {
	t.last = time.Now()
}

// stir notes that something has happened to which the controllers may react.
func (t *traffic) stir() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.touch()
}

// markFaultInjected notes that the fault of a step is made.
func (t *traffic) markFaultInjected(step int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.met, t.metIn = true, step
	t.touch()
}

// faulted reports whether the fault has been made.
func (t *traffic) faulted() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.met
}

// faultIn reports whether it was made in this step.
func (t *traffic) faultIn(step int) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.met && t.metIn == step
}

// faultIsDue reports whether the plan is for a request of a step that has not been sent yet. The objects may be right before that,
// as when the request goes to an outside system.
func (t *traffic) faultIsDue(step int) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return !t.met && strings.HasSuffix(t.plan.place, fmt.Sprint(" of step ", step))
}

// effects says what the controllers have done in a step. It does not count requests, because their number differs between runs.
type effects struct{ changedObject, calledOutside bool }

func (e effects) lacks(usual effects) bool {
	return usual.changedObject && !e.changedObject || usual.calledOutside && !e.calledOutside
}

// effects returns those of each step.
func (t *traffic) effects() map[int]effects {
	t.mu.Lock()
	defer t.mu.Unlock()
	steps := map[int]effects{}
	for _, r := range t.requests {
		e := steps[r.step]
		steps[r.step] = effects{e.changedObject || r.changed, e.calledOutside || r.outside != nil}
	}
	return steps
}

// read notes that a read begins, and returns what notes its end.
func (t *traffic) read() func() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.open++
	return func() {
		t.mu.Lock()
		defer t.mu.Unlock()
		t.open--
	}
}

// beginStep starts a step.
func (t *traffic) beginStep(step int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.step, t.last = step, time.Now()
	t.events[step] = map[string]bool{}
}

var versionPattern = regexp.MustCompile(`"resourceVersion":"(\d+)"`)

// received notes events of a resource.
func (t *traffic) received(resource string, events []byte) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.touch()
	for _, m := range versionPattern.FindAllSubmatch(events, -1) {
		if version, err := strconv.ParseInt(string(m[1]), 10, 64); err == nil {
			t.version = max(t.version, version)
		}
	}
	if t.step > 0 {
		t.events[t.step][resource] = true
	}
}

// quietFor returns how long nothing has changed, 0 if something is
// under way.
func (t *traffic) quietFor() time.Duration {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.open > 0 || t.heldCall != nil {
		return 0
	}
	return time.Since(t.last)
}

// writes returns how many writes changed something since the step began, and the one that
// was sent most often. What controllers do while a watch is cut or held does not count: they
// may undo again and again what they cannot see.
func (t *traffic) writes() (n int, most string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if len(t.holds) > 0 {
		return 0, ""
	}
	for _, watches := range t.cut {
		if watches > 0 {
			return 0, ""
		}
	}
	counts := map[string]int{}
	for _, r := range t.requests[t.reopened:] {
		if r.step == t.step && r.changed {
			n++
			if counts[r.name]++; counts[r.name] > counts[most] {
				most = r.name
			}
		}
	}
	return n, most
}

// takeLate returns the write that arrives late, once.
func (t *traffic) takeLate() func(context.Context) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	late := t.late
	t.late = nil
	return late
}

// newProcess forgets what the last process had under way.
func (t *traffic) newProcess() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.open, t.cut, t.last = 0, map[string]int{}, time.Now()
}

func (t *traffic) wroteLease(namespace string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.leases[namespace] = true
}

// changesSince returns the writes that changed an object, starting at the request with index first.
func (t *traffic) changesSince(first int) (writes []request) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, r := range t.requests[first:] {
		if r.changed && r.outside == nil {
			writes = append(writes, *r)
		}
	}
	return writes
}
