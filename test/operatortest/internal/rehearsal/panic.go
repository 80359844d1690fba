// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package rehearsal

import (
	"bytes"
	"fmt"
	"regexp"
	"strconv"
	"strings"
)

// quotedValue matches a key with a quoted value, in the formats of zap and slog.
var quotedValue = regexp.MustCompile(`\b(\w+)"?[:=] ?("(?:[^"\\]|\\.)*")`)

// notePanic looks at a line of the operator's log for a panic from which a controller has recovered.
func (r *Rehearsal) notePanic(line []byte) {
	err := panicIn(line)
	if err == nil {
		return
	}
	r.firstPanic.CompareAndSwap(nil, &err)
	if r.options.FailOnPanic {
		r.fail(err)
	}
}

// panicked returns the first panic of a reconciler, or nil.
func (r *Rehearsal) panicked() error {
	if first := r.firstPanic.Load(); first != nil {
		return *first
	}
	return nil
}

// panicIn returns the panic that a line of the log reports, or nil. The error has the stack as Go prints it, from the place of the panic.
func panicIn(line []byte) error {
	if !bytes.Contains(line, []byte("Observed a panic in reconciler")) || !bytes.Contains(line, []byte(" [recovered]")) {
		return nil
	}
	value, stack := "", ""
	for _, found := range quotedValue.FindAllSubmatch(line, -1) {
		text, _ := strconv.Unquote(string(found[2])) // empty after an error
		switch string(found[1]) {
		case "error", "err":
			value = strings.TrimSuffix(text, " [recovered]")
		case "stack":
			stack = text
		}
	}
	if value == "" || stack == "" {
		return fmt.Errorf("a reconciler has panicked: %s", line)
	}
	// Each call takes two lines. Those down to the last call of panic only handle it.
	if i := strings.LastIndex(stack, "\npanic("); i >= 0 {
		lines := strings.SplitN(stack[i+1:], "\n", 3)
		stack = lines[len(lines)-1]
	}
	return fmt.Errorf("a reconciler has panicked:\n%s\n\n%s", value, strings.TrimSpace(stack))
}
