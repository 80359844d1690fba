// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package rehearsal

import (
	"bytes"
	"regexp"
	"strconv"
	"sync"

	"k8s.io/apimachinery/pkg/types"
)

// Failures describes the reconciles of one object that have returned an error.
type Failures struct {
	Count      int
	Latest     string // the text of the latest error
	Controller string // the name of the controller that has logged it
}

// FailuresOf returns what the log of the current process says about one object. Count is zero if
// the log has no error for it, or if the operator has replaced the log's usual keys.
func (r *Rehearsal) FailuresOf(kind string, name types.NamespacedName) Failures {
	// The supervisor replaces r.log when it restarts the operator.
	r.restarts.mu.RLock()
	defer r.restarts.mu.RUnlock()
	return r.log.failures.of(kind, name)
}

// failureLog collects the errors of reconcilers from the output of one process.
type failureLog struct {
	mu       sync.Mutex
	byObject map[reconciledObject]Failures
}

type reconciledObject struct {
	kind string
	name types.NamespacedName
}

// note records the error of a reconciler, if line has one.
func (l *failureLog) note(line []byte) {
	if !bytes.Contains(line, []byte("Reconciler error")) {
		return
	}

	fields := logFields(line)
	object := reconciledObject{
		kind: fields["controllerKind"],
		name: types.NamespacedName{Namespace: fields["namespace"], Name: fields["name"]},
	}
	text := fields["error"] // zap
	if text == "" {
		text = fields["err"] // slog and klog
	}

	l.mu.Lock()
	defer l.mu.Unlock()
	if l.byObject == nil {
		l.byObject = map[reconciledObject]Failures{}
	}
	l.byObject[object] = Failures{Count: l.byObject[object].Count + 1, Latest: text, Controller: fields["controller"]}
}

func (l *failureLog) of(kind string, name types.NamespacedName) Failures {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.byObject[reconciledObject{kind: kind, name: name}]
}

// logField matches a key and its value in a line of the log. It covers "key":"value" in zap's JSON,
// "key": "value" in zap's console format, and key="value" or key=value in those of slog and klog.
// The groups are the key, and the value with any quotes.
var logField = regexp.MustCompile(`(\w+)(?:": ?|=)("(?:[^"\\]|\\.)*"|[^\s",{}]+)`)

// logFields returns the values in a line of the log by their keys. If a key is repeated, the last
// value counts.
func logFields(line []byte) map[string]string {
	fields := map[string]string{}
	for _, match := range logField.FindAllSubmatch(line, -1) {
		key, value := string(match[1]), string(match[2])
		if unquoted, err := strconv.Unquote(value); err == nil {
			value = unquoted
		}
		fields[key] = value
	}
	return fields
}
