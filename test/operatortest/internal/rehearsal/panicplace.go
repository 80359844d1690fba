// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package rehearsal

import (
	"bytes"
	"cmp"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
)

// Panic is a panic of a reconciler or an admission webhook. Its text includes the stack trace.
type Panic struct {
	error
	cause error // the first panic of a reconciler, which FailOnPanic makes the rehearsal's failure

	Value string // such as "panic: assignment to entry in nil map"
	Place string // the file and line, in the project if possible
}

// Unwrap keeps a test from reporting the failure of the rehearsal a second time.
func (p *Panic) Unwrap() error { return p.cause }

// panics holds the panics from which the operator has recovered.
type panics struct {
	mu       sync.Mutex
	latest   *Panic
	warnings map[string]string // by place
}

// LatestPanic returns a different pointer after each panic, and nil before the first.
func (r *Rehearsal) LatestPanic() *Panic {
	r.panics.mu.Lock()
	defer r.panics.mu.Unlock()
	return r.panics.latest
}

// PanicWarnings returns a line for each place outside a reconciler where the operator has panicked.
func (r *Rehearsal) PanicWarnings() string {
	r.panics.mu.Lock()
	defer r.panics.mu.Unlock()
	return strings.Join(slices.Sorted(maps.Values(r.panics.warnings)), "")
}

// setLatestPanic records the panic in a line of the operator's log, which err describes.
func (r *Rehearsal) setLatestPanic(line []byte, err error) {
	value, stack := valueAndStack(line)
	p := &Panic{error: err, cause: r.panicked(), Value: cmp.Or(value, "panic"), Place: placeIn(r.options.Dir, stack)}

	r.panics.mu.Lock()
	defer r.panics.mu.Unlock()
	r.panics.latest = p
}

// noteOtherPanic checks a line of the operator's log for a panic outside a reconciler. That is no
// failure, because the result may still be right: a predicate that panics lets its event through.
func (r *Rehearsal) noteOtherPanic(line []byte) {
	value, stack := "", ""
	if bytes.Contains(line, []byte(`\npanic(`)) {
		value, stack = valueAndStack(line)
	}
	if stack == "" {
		return
	}
	if bytes.Contains(line, []byte("Observed a panic in an admission webhook")) {
		r.setLatestPanic(line, fmt.Errorf("a webhook has panicked:\n%s\n\n%s", value, stack))
	}
	place := placeIn(r.options.Dir, stack)
	value = cmp.Or(value, "panic") // net/http logs no separate error

	r.panics.mu.Lock()
	defer r.panics.mu.Unlock()
	if r.panics.warnings == nil {
		r.panics.warnings = map[string]string{}
	}
	warning := fmt.Sprintf("%s: warning: the operator has recovered from %q. go test -v shows the stack trace.\n", place, value)
	r.panics.warnings[place] = cmp.Or(r.panics.warnings[place], warning)
}

var (
	// stackFrame matches a frame of a stack trace. The groups are the function, and its file and line.
	stackFrame = regexp.MustCompile(`(?m)^(\S.*)\n\t(.+:\d+)`)
	moduleLine = regexp.MustCompile(`(?m)^module\s+"?([^\s"]+)`)
)

// placeIn returns the first file and line of a stack trace that belongs to the project in dir. That
// says more than one in a library, such as in resource.MustParse.
func placeIn(dir, stack string) string {
	frames := stackFrame.FindAllStringSubmatch(stack, -1)
	if len(frames) == 0 {
		return "see the operator's log"
	}

	// Go by the function, because the directory can also hold a vendor directory or Wherry itself.
	goMod, _ := os.ReadFile(filepath.Join(dir, "go.mod")) // without it, the first frame must do
	module := moduleLine.FindStringSubmatch(string(goMod))
	inProject := func(frame []string) bool {
		return strings.HasPrefix(frame[1], "main.") || module != nil && strings.HasPrefix(frame[1], module[1]+"/")
	}
	place := frames[max(0, slices.IndexFunc(frames, inProject))][2]

	if root, err := filepath.Abs(dir); err == nil {
		place = strings.TrimPrefix(place, filepath.ToSlash(root)+"/")
	}
	return place
}
