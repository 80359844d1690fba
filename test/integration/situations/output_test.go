// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package situations_test

import (
	"encoding/base64"
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/go-logr/logr"
	"github.com/go-logr/logr/funcr"

	"github.com/wherry-dev/wherry/client"
)

// This file collects what an operator shows to users (statuses, events and its log), and checks
// that no value of a Secret is in it.

// secretMarker is in each Secret that the test creates.
const secretMarker = "MarkedValueOfASecret0123"

// syncBuffer is text that several goroutines write.
type syncBuffer struct {
	mu   sync.Mutex
	text strings.Builder
}

func (b *syncBuffer) Write(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.text.Write(p)
}

func (b *syncBuffer) String() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.text.String()
}

// logger includes debug messages, but not the levels at which client-go logs requests.
func (b *syncBuffer) logger() logr.Logger {
	return funcr.New(func(prefix, args string) { _, _ = fmt.Fprintln(b, prefix, args) },
		funcr.Options{Verbosity: 5})
}

// observe notes the status of an object, and the tokens and passwords that a reconciler generates.
func (f *fixture) observe(obj *object) {
	_, _ = fmt.Fprintln(&f.statuses, describe(obj), obj.Object["status"])
	for _, key := range []string{"token", "password"} {
		// A short value, as an edit leaves it, could be in a log by chance.
		if value := secretValue(obj, key); obj.GetKind() == "Secret" && len(value) >= len(secretMarker) {
			f.secrets[value] = true
		}
	}
}

// secretValue returns the decoded value of a key, or "" if there is none.
func secretValue(secret *object, key string) string {
	value, _ := base64.StdEncoding.DecodeString(fieldText(secret, "data", key)) // the server has encoded it
	return string(value)
}

// expectNoLeakOrPanic fails if a status, an event or the log has the value of a Secret, or reports
// a panic.
func (f *fixture) expectNoLeakOrPanic() {
	f.Helper()

	// Reading an object records its latest status.
	for _, obj := range f.created {
		_, err := f.read(obj)
		f.must(client.IgnoreNotFound(err))
	}
	var events []string
	for _, event := range f.list("Event") {
		events = append(events, fieldText(event, "message"))
	}

	// A value can leak as text, in base64, or as a printed byte slice.
	forbidden := []string{"panic"}
	for value := range f.secrets {
		asNumbers := strings.Trim(fmt.Sprintf("%v", []byte(value)), "[]")
		forbidden = append(forbidden, value, base64.StdEncoding.EncodeToString([]byte(value)), asNumbers)
	}

	outputs := map[string]string{
		"a status": f.statuses.String(),
		"an event": strings.Join(events, "\n"),
		"the log":  f.log.String() + globalLog.String(),
	}
	for place, output := range outputs {
		distinctLines := slices.Compact(slices.Sorted(strings.Lines(output)))
		for _, line := range distinctLines {
			for _, value := range forbidden {
				if strings.Contains(line, value) {
					f.Errorf("%s has %q: %s", place, value, line)
				}
			}
		}
	}
}

// checkLogged returns nil if one line of the operator's log contains all parts.
func (f *fixture) checkLogged(parts ...string) error {
	for line := range strings.Lines(f.log.String()) {
		isMissing := func(part string) bool { return !strings.Contains(line, part) }
		if !slices.ContainsFunc(parts, isMissing) {
			return nil
		}
	}
	return fmt.Errorf("no line of the log has %q", parts)
}
