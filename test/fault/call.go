// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package fault

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"

	"github.com/wherry-dev/wherry/manager"
	"github.com/wherry-dev/wherry/test/internal/deadline"
)

// A call is a request from the controllers to a system outside the cluster, such as a cloud
// provider. Calls made with Call or Transport pass through makeCall, which injects the faults.
type call struct {
	name string
	kind callKind
}

// A reply is what the outside system returned for a call.
type reply[T any] struct {
	value   T
	err     error
	summary string // describes a successful call in the report
	content string // distinguishes the call from others with the same name
}

// answer describes the reply for the report.
func (r reply[T]) answer() string {
	if r.err != nil {
		return r.err.Error()
	}
	return r.summary
}

type callKind int

const (
	anyCall        callKind = iota // made with Call, so its protocol and effect are unknown
	writingRequest                 // an HTTP request other than GET or HEAD
	readingRequest                 // an HTTP GET or HEAD
)

// faults returns the faults that are worth injecting into a call of this kind.
func (k callKind) faults() []string {
	switch k {
	case readingRequest:
		return []string{serverError, timeoutUnsent, tooMany}
	case writingRequest:
		return append(anyCall.faults(), tooMany)
	}
	return []string{endsBefore, endsAfter, timeoutStored, timeoutUnsent, arrivesLate, leaderChanges, serverError, serverErrorStored}
}

// outsideCall holds what the record of a call needs beyond that of a request to the API server. Its
// content distinguishes the call from others with the same name.
type outsideCall struct {
	kind    callKind
	content string
}

var errOtherManager = errors.New("fault.Transport and fault.Call need the manager that Explore passes to Setup, not a wrapper")

// timeoutError is an injected timeout. Clients recognize it both as a net.Error and as
// context.DeadlineExceeded.
type timeoutError struct{}

func (timeoutError) Error() string        { return errorMark + "the call timed out" }
func (timeoutError) Timeout() bool        { return true }
func (timeoutError) Temporary() bool      { return true }
func (timeoutError) Is(target error) bool { return target == context.DeadlineExceeded }

// statusError is an injected HTTP status. Call and Transport turn it into an error or a response
// for the controller, so its own text appears only in the report.
type statusError struct{ code int }

func (e statusError) Error() string { return fmt.Sprintf("the caller gets %d", e.code) }

// isFault reports whether err is an injected timeout or a simulated crash of the operator.
func isFault(err error) bool {
	return errors.Is(err, timeoutError{}) || errors.Is(err, errProcessEnded)
}

// makeCall records the call c and performs it by running send. Normally it returns send's result.
//
// If the current plan injects its fault into this call, makeCall returns the injected error
// instead. Depending on the fault, the outside system then receives the call right away, receives
// it late (see sendHeldCall), or never receives it.
func makeCall[T any](ctx context.Context, mgr manager.Manager, c call, send func(context.Context) reply[T]) (T, error) {
	var zero T
	observed, ok := mgr.(*observedManager)
	if !ok {
		return zero, errOtherManager
	}
	p, t := observed.process, observed.traffic
	if p.ctx.Err() != nil {
		return zero, errProcessEnded
	}

	r, fault := t.beginCall(ctx, c, p.number)
	if fault == "" {
		result := send(ctx)
		t.endCall(r, result.answer(), result.content)
		return result.value, result.err
	}

	// Decide what the outside system sees: the call arrives now, later or never.
	answer, content := "not sent", ""
	switch fault {
	case endsAfter, timeoutStored, serverErrorStored:
		result := send(ctx)
		answer, content = result.answer(), result.content
	case arrivesLate, leaderChanges:
		answer = "on its way"
		t.holdCall(func(ctx context.Context) {
			send(ctx) // nobody waits for the reply
			t.recordArrival(r)
		})
	}

	// Decide what the controller sees.
	err := injectedError(fault)
	if errors.Is(err, errProcessEnded) {
		p.end()
	}

	t.endCall(r, fmt.Sprintf("%s%s, but %s", faultMark, answer, strings.TrimPrefix(err.Error(), errorMark)), content)
	return zero, err
}

// injectedError returns the error that replaces the result of a call with this fault.
func injectedError(fault string) error {
	switch fault {
	case endsBefore, endsAfter, leaderChanges:
		return errProcessEnded
	case timeoutStored, timeoutUnsent, arrivesLate:
		return timeoutError{}
	case serverError, serverErrorStored:
		return statusError{http.StatusInternalServerError}
	case tooMany:
		return statusError{http.StatusTooManyRequests}
	default:
		panic(fmt.Sprintf("an outside call cannot have the fault %q; copy %s from a report", fault, planVariable))
	}
}

// beginCall records a call that is about to be made. It returns the record and the fault to inject,
// if any.
func (t *traffic) beginCall(ctx context.Context, c call, process int) (*request, string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	r := &request{name: c.name, process: process, outside: &outsideCall{kind: c.kind}}
	return r, t.add(ctx, r)
}

// endCall records the result of a call. It deliberately doesn't treat the call as a change that
// keeps the run going, because controllers that poll an outside system would then never appear
// idle.
func (t *traffic) endCall(r *request, answer, content string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.open--
	r.answer, r.outside.content = answer, timePattern.ReplaceAllString(content, someTime)
}

// holdCall sets aside a call that is to arrive late, until takeHeldCall retrieves it.
func (t *traffic) holdCall(send func(context.Context)) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.heldCall = send
}

// recordArrival records that the delayed call r has reached the outside system, so that the report
// shows the arrival on a line of its own.
func (t *traffic) recordArrival(r *request) {
	t.mu.Lock()
	defer t.mu.Unlock()
	arrival := &request{name: r.name, inStep: r.inStep, step: t.step, process: r.process, outside: r.outside}
	arrival.answer = "<== it arrives now"
	t.requests = append(t.requests, arrival)
	t.touch()
}

// takeHeldCall removes and returns the call that holdCall set aside, or nil if there is none.
func (t *traffic) takeHeldCall() func(context.Context) {
	t.mu.Lock()
	defer t.mu.Unlock()
	send := t.heldCall
	t.heldCall = nil
	return send
}

// sendHeldCall simulates a call that was stuck in the network and arrives after the controllers
// have already retried it. A late create, for example, can then produce a duplicate.
func (r *run) sendHeldCall(ctx context.Context, send func(context.Context)) error {
	a, err := r.pause(ctx)
	if err != nil {
		return err
	}

	// Run the scheduled retries now, and wait for them to finish.
	r.process.manager.Load().enqueueAll(a.planned)
	a, err = r.pause(ctx)
	if err != nil {
		return err
	}

	// Deliver the original call, and reconcile again so that the controllers see its effect.
	sendCtx, cancel := context.WithTimeout(ctx, deadline.Limit(r.limit))
	defer cancel()
	send(sendCtx)
	r.process.manager.Load().enqueueAll(a.planned)
	return nil
}
