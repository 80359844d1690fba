// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package rehearsal

import (
	"bytes"
	"fmt"
	"strconv"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/wherry-dev/wherry/test/internal/events"
)

// A reconcileError is an error that a reconciler has returned, according to the operator's log.
type reconcileError struct {
	text string
	at   time.Time
}

// noteReconcileError keeps the error of a reconciler, if a line of the operator's log has one.
func (r *Rehearsal) noteReconcileError(line []byte) {
	if !bytes.Contains(line, []byte("Reconciler error")) {
		return
	}

	for _, match := range quotedValue.FindAllSubmatch(line, -1) {
		text, err := strconv.Unquote(string(match[2]))
		if key := string(match[1]); err == nil && (key == "error" || key == "err") {
			r.lastError.Store(&reconcileError{text, time.Now()})
		}
	}
}

// LikelyCauses describes what may have made a test fail: the latest error of a reconciler, and the
// cluster's latest Warning events. It returns "" if there are none. Call it before Stop.
func (r *Rehearsal) LikelyCauses() string {
	text := events.Warnings(r.Config, time.Time{}, r.manifests.isOperatorPod)
	if last := r.lastError.Load(); last != nil {
		// The age helps to tell a lasting error from one that a retry has overcome.
		text = fmt.Sprintf("The latest reconcile error, %v ago: %s\n%s", time.Since(last.at).Round(time.Second), last.text, text)
	}
	return strings.TrimSpace(text)
}

// isOperatorPod reports whether object is a simulated pod of the operator itself. Its problems,
// such as a missing Secret, do not affect the local process.
func (m *manifests) isOperatorPod(object corev1.ObjectReference) bool {
	// The server shortens a longer name before it adds the random suffix.
	const maxPrefix = 58
	prefix := fmt.Sprintf("%.*s", maxPrefix, m.workload+"-")
	return object.Kind == "Pod" && object.Namespace == m.namespace && strings.HasPrefix(object.Name, prefix)
}
