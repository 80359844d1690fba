// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package fault

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/wherry-dev/wherry/manager"
	"github.com/wherry-dev/wherry/test/internal/deadline"
)

// call is a call of the controllers to a system outside the cluster.
type call struct {
	name string
	kind callKind
	// send makes the call. answer is for the report, and content tells the call from others of its name.
	send func() (answer, content string, err error)
	// late makes it after the caller has given up.
	late func(context.Context)
}

type callKind int

const (
	anyCall callKind = iota
	writingRequest
	readingRequest
)

// faults returns those that make a difference to such a call.
func (k callKind) faults() []string {
	switch k {
	case readingRequest:
		return []string{serverError, timeoutUnsent, tooMany}
	case writingRequest:
		return append(anyCall.faults(), tooMany)
	}
	return []string{endsBefore, endsAfter, timeoutStored, timeoutUnsent, arrivesLate, leaderChanges, serverError, serverErrorStored}
}

// outsideCall is what a request has in addition if it goes to a system outside the cluster.
type outsideCall struct {
	kind    callKind
	content string
}

var errOtherManager = errors.New("fault.Transport and fault.Call need the manager that Explore gives to Setup, not a wrapper of it")

// timeoutError is a timeout, whichever way a client asks.
type timeoutError struct{}

func (timeoutError) Error() string        { return errorMark + "the call timed out" }
func (timeoutError) Timeout() bool        { return true }
func (timeoutError) Temporary() bool      { return true }
func (timeoutError) Is(target error) bool { return target == context.DeadlineExceeded }

func isFault(err error) bool {
	return errors.Is(err, timeoutError{}) || errors.Is(err, errProcessEnded)
}

// make makes the call with its fault, if it has one. If status is not 0, the caller gets that instead of the real answer.
func (c call) make(ctx context.Context, mgr manager.Manager) (status int, err error) {
	observed, ok := mgr.(*observedManager)
	if !ok {
		return 0, errOtherManager
	}
	p, t := observed.process, observed.traffic
	if p.ctx.Err() != nil {
		return 0, errProcessEnded
	}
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
		t.holdCall(r, c.late)
	}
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
	}
	if status != 0 {
		answer = fmt.Sprintf("%s%s, but the caller gets %d", faultMark, answer, status)
	} else if fault != "" {
		answer = fmt.Sprintf("%s%s, but %s", faultMark, answer, strings.TrimPrefix(err.Error(), errorMark))
	}
	t.endCall(r, answer, content)
	return status, err
}

// beginCall notes a call that is about to be made, and returns the fault it gets.
func (t *traffic) beginCall(ctx context.Context, c call, process int) (*request, string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	r := &request{name: c.name, process: process, outside: &outsideCall{kind: c.kind}}
	return r, t.add(ctx, r)
}

// endCall notes its answer. A call does not count as a change, or controllers that poll would never come to rest.
func (t *traffic) endCall(r *request, answer, content string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.open--
	r.answer, r.outside.content = answer, timePattern.ReplaceAllString(content, someTime)
}

// holdCall keeps a call until takeHeldCall asks for it.
func (t *traffic) holdCall(r *request, send func(context.Context)) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.heldCall = func(ctx context.Context) {
		send(ctx)
		t.mu.Lock()
		defer t.mu.Unlock()
		arrived := &request{name: r.name, inStep: r.inStep, step: t.step, process: r.process, outside: r.outside}
		arrived.answer = "<== it arrives now"
		t.requests = append(t.requests, arrived)
		t.touch()
	}
}

// takeHeldCall returns the call that arrives late, once.
func (t *traffic) takeHeldCall() func(context.Context) {
	t.mu.Lock()
	defer t.mu.Unlock()
	send := t.heldCall
	t.heldCall = nil
	return send
}

// sendHeldCall lets a late call arrive after the controllers have tried again, and has them look at the result.
func (r *run) sendHeldCall(ctx context.Context, send func(context.Context)) error {
	a, err := r.pause(ctx)
	if err != nil {
		return err
	}
	r.process.manager.Load().hurry(a.planned, time.Time{})
	a, err = r.pause(ctx)
	if err != nil {
		return err
	}
	limited, cancel := context.WithTimeout(ctx, deadline.Limit(r.limit))
	defer cancel()
	send(limited)
	r.process.manager.Load().hurry(a.planned, time.Time{})
	return nil
}
