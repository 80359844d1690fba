// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package recovery

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/go-logr/logr/funcr"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/wherry-dev/wherry/internal/expect"
)

func recorderWithLog() (*Recorder, *strings.Builder) {
	var logged strings.Builder
	logger := funcr.New(func(_, line string) { logged.WriteString(line + "\n") }, funcr.Options{})
	return NewRecorder(uniqueName("places"), logger), &logged
}

func recordPanicOf(r *Recorder, handler func()) {
	defer func() { r.Record(Handler, "key", fmt.Errorf("panic: %v", recover())) }()
	handler()
}

func parseMemory() { resource.MustParse("much") }
func parseCPU()    { resource.MustParse("fast") }

func panicAtDepth(depth int) {
	if depth > 0 {
		panicAtDepth(depth - 1)
	}
	panic("boom")
}

// A panic must not hide another, even if both end in the same line of a library.
func TestEachPlaceOfAPanicIsLoggedOnce(t *testing.T) {
	r, logged := recorderWithLog()

	for _, handler := range []func(){parseMemory, parseMemory, parseCPU, parseMemory, parseCPU} {
		recordPanicOf(r, handler)
	}

	expect.Equal(t, "logged stacks", strings.Count(logged.String(), `"stack"=`), 2)
	expect.Contains(t, "log", logged.String(), "recovery.parseMemory")
	expect.Contains(t, "log", logged.String(), "recovery.parseCPU")
}

// A recursive function has a place for each depth, which must not flood the log.
func TestLoggedPlacesAreLimited(t *testing.T) {
	r, logged := recorderWithLog()

	for depth := range 40 {
		recordPanicOf(r, func() { panicAtDepth(depth) })
	}

	expect.Equal(t, "logged lines", strings.Count(logged.String(), "\n"), 20)
}

func TestNegativeDelayHidesNoPanic(t *testing.T) {
	r, logged := recorderWithLog()
	limiter := Limiter[string]{Limiter: panickingLimiter{answer: -time.Hour}, Recorder: r}

	limiter.When("key")
	limiter.Forget("key")

	expect.Contains(t, "log", logged.String(), "negative delay")
	expect.Contains(t, "log", logged.String(), "panickingLimiter.Forget")
}

// Without a panic, the stack would show only Wherry's code.
func TestOtherFaultsHaveNoStack(t *testing.T) {
	r, logged := recorderWithLog()

	r.Record(NegativeRequeue, "key", errors.New("too early"))

	expect.Contains(t, "log", logged.String(), "too early")
	expect.Equal(t, "logged stacks", strings.Count(logged.String(), `"stack"=`), 0)
}
