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

// A call is a request from the controllers to a system outside the cluster.
type call struct {
	name string
	kind callKind

	// send performs the call. answer is shown in the report, and content distinguishes the call
	// from others with the same name.
	send func() (answer, content string, err error)

	// sendLate performs the call after the caller has given up on it, and discards the result.
	sendLate func(context.Context)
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

// outsideCall holds the extra fields of a request that goes to a system outside the cluster.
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

// isFault reports whether err was injected, as opposed to returned by the outside system.
func isFault(err error) bool {
	return errors.Is(err, timeoutError{}) || errors.Is(err, errProcessEnded)
}

// make performs the call, and injects the plan's fault if it applies to this call. A non-zero
// status is an HTTP error that the controller must get in place of the real response.
func (c call) make(ctx context.Context, mgr manager.Manager) (status int, err error) {
	observed, ok := mgr.(*observedManager)
	if !ok {
		return 0, errOtherManager
	}
	p, t := observed.process, observed.traffic
	if p.ctx.Err() != nil {
		return 0, errProcessEnded
	}

	// Decide what the outside system sees: the call arrives now, later or never.
	r, fault := t.beginCall(ctx, c, p.number)
	answer, content := "not sent", ""
	switch fault {
	case "", endsAfter, timeoutStored, serverErrorStored:
		answer, content, err = c.send()
		if err != nil {
			answer = err.Error()
		}
	case arrivesLate, leaderChanges:
		answer = "on its way"
		t.holdCall(r, c.sendLate)
	}

	// Decide what the controller sees.
	switch fault {
	case endsBefore, endsAfter, leaderChanges:
		p.end()
		err = errProcessEnded
	case timeoutStored, timeoutUnsent, arrivesLate:
		err = timeoutError{}
	case serverError, serverErrorStored:
		status, err = http.StatusInternalServerError, nil
	case tooMany:
		status = http.StatusTooManyRequests
	case "":
	default:
		panic(fmt.Sprintf("an outside call cannot have the fault %q; copy %s from a report", fault, planVariable))
	}

	// Describe both for the report.
	if status != 0 {
		answer = fmt.Sprintf("%s%s, but the caller gets %d", faultMark, answer, status)
	} else if fault != "" {
		answer = fmt.Sprintf("%s%s, but %s", faultMark, answer, strings.TrimPrefix(err.Error(), errorMark))
	}
	t.endCall(r, answer, content)
	return status, err
}

// beginCall records a call that is about to be made. It returns the record, and the fault to inject
// or "".
func (t *traffic) beginCall(ctx context.Context, c call, process int) (*request, string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	r := &request{name: c.name, process: process, outside: &outsideCall{kind: c.kind}}
	return r, t.add(ctx, r)
}

// endCall records the result of a call. A call does not count as a change, or controllers that poll
// would never appear idle.
func (t *traffic) endCall(r *request, answer, content string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.open--
	r.answer, r.outside.content = answer, timePattern.ReplaceAllString(content, someTime)
}

// holdCall stores a call that is to arrive late, for takeHeldCall. When the call is finally sent,
// its arrival gets a line of its own in the report.
func (t *traffic) holdCall(r *request, send func(context.Context)) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.heldCall = func(ctx context.Context) {
		send(ctx)

		t.mu.Lock()
		defer t.mu.Unlock()
		arrival := &request{name: r.name, inStep: r.inStep, step: t.step, process: r.process, outside: r.outside}
		arrival.answer = "<== it arrives now"
		t.requests = append(t.requests, arrival)
		t.touch()
	}
}

// takeHeldCall removes and returns the call that holdCall has stored, or nil if there is none.
func (t *traffic) takeHeldCall() func(context.Context) {
	t.mu.Lock()
	defer t.mu.Unlock()
	send := t.heldCall
	t.heldCall = nil
	return send
}

// sendHeldCall delivers a late call after the controllers have retried it.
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
