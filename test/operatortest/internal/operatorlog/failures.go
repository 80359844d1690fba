// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package operatorlog

import (
	"regexp"
	"time"

	"k8s.io/apimachinery/pkg/types"

	"github.com/wherry-dev/wherry/internal/testcontract"
)

// Failures describes the failed reconciles of one object.
type Failures struct {
	Count      int
	Latest     string // the text of the latest error
	Controller string // the name of the controller that logged it

	// DecodeError says why the operator's cache cannot read the object, if it has logged that.
	DecodeError string
}

type reconciledObject struct {
	kind string
	name types.NamespacedName
}

// A ReconcileError is an error returned by a reconciler.
type ReconcileError struct {
	Text string
	At   time.Time // when the line was read
}

// LatestError returns the latest error of any reconciler, or nil.
func (l *Log) LatestError() *ReconcileError { return l.latestError.Load() }

// FailuresOf returns the failures that the process has logged for one object. Count is zero if
// there are none, or if the log lacks the usual keys. That includes the short lines that make run
// shows in a terminal, but a test never asks for those.
func (p *Process) FailuresOf(kind string, name types.NamespacedName) Failures {
	p.mu.Lock()
	defer p.mu.Unlock()
	object := reconciledObject{kind: kind, name: name}
	failures := p.failures[object]
	failures.DecodeError = p.decodeErrors[object]
	return failures
}

// unreadableError matches the text of a cache.ErrUnreadable. It captures the kind, the namespace,
// the name and the cause.
var unreadableError = regexp.MustCompile(`(\w+) (?:([^ /]+)/)?([^ /]+) cannot be read: (.+)`)

// noteDecodeError records the cause if e is about an object that the cache cannot read.
func (p *Process) noteDecodeError(e *entry) {
	if !e.contains(" cannot be read: ") {
		return
	}
	match := unreadableError.FindStringSubmatch(e.errorText())
	if match == nil {
		return
	}

	p.mu.Lock()
	defer p.mu.Unlock()
	p.decodeErrors[reconciledObject{kind: match[1], name: types.NamespacedName{Namespace: match[2], Name: match[3]}}] = match[4]
}

// noteFailure records the reconciler error in e, if any.
func (p *Process) noteFailure(e *entry) {
	if !e.contains(testcontract.ReconcilerError) {
		return
	}

	text := e.errorText()
	if text != "" {
		p.log.latestError.Store(&ReconcileError{Text: text, At: time.Now()})
	}

	object := reconciledObject{
		kind: e.field(testcontract.KindKey),
		name: types.NamespacedName{Namespace: e.field("namespace"), Name: e.field("name")},
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.failures[object] = Failures{Count: p.failures[object].Count + 1, Latest: text, Controller: e.field("controller")}
}
