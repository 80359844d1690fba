// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package leaderelection

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-logr/logr/funcr"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/internal/routing"
)

// These tests check how an Elector explains itself, in its log and its errors. A testLock is a Lock
// named "ns/x" whose lease is stored in memory, on a testBoard.

// It is normal that another candidate writes the lease first, and the log says so.
func TestLostRaceIsNotLoggedAsAnError(t *testing.T) {
	var resource schema.GroupResource
	tests := map[string]struct {
		err     error
		wantLog string
	}{
		"lost update":   {err: apierrors.NewConflict(resource, "lease", errors.New("changed")), wantLog: "was quicker"},
		"lost creation": {err: apierrors.NewAlreadyExists(resource, "lease"), wantLog: "was quicker"},
		"real failure":  {err: apierrors.NewServiceUnavailable("restarting"), wantLog: "Could not acquire"},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			var lines []string
			logger := funcr.New(func(_, line string) { lines = append(lines, line) }, funcr.Options{})
			elector := &Elector{log: logger}

			elector.logWaiting(tc.err)

			if len(lines) != 1 {
				t.Fatalf("logged %q, want one line", lines)
			}
			expect.Contains(t, "log line", lines[0], tc.wantLog)
		})
	}
}

// A candidate waits, leads, loses the lease and releases it. Retries do not repeat any message.
func TestEachStepIsLoggedOnce(t *testing.T) {
	tests := map[string]struct {
		firstHolder     string
		wantAdviceLines int
	}{
		"after an ordinary leader": {firstHolder: "other", wantAdviceLines: 0},
		"after sharded replicas":   {firstHolder: routing.AllReplicas, wantAdviceLines: 1},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			var logOutput string
			synctest.Test(t, func(t *testing.T) { logOutput = logOfOneTerm(t, tc.firstHolder) })

			wantCounts := map[string]int{
				"Waiting to become":           1,
				`"holder"="` + tc.firstHolder: 1,
				"another LeaderElectionID":    tc.wantAdviceLines,
				"Became the leader":           1,
				"Could not renew":             1,
				"Released":                    1,
				`"lock"="ns/x"`:               5 + tc.wantAdviceLines, // each of the lines above
			}
			for text, want := range wantCounts {
				if got := strings.Count(logOutput, text); got != want {
					t.Errorf("%d lines have %s, want %d:\n%s", got, text, want, logOutput)
				}
			}
		})
	}
}

// logOfOneTerm lets an Elector take over from firstHolder, fail to renew, and release the lease.
func logOfOneTerm(t *testing.T, firstHolder string) (logOutput string) {
	logger := funcr.New(func(_, line string) { logOutput += line + "\n" }, funcr.Options{})
	board := &testBoard{record: &Record{HolderIdentity: firstHolder, LeaseDurationSeconds: 15}}
	lock := &testLock{board: board, id: "a"}
	elector, err := NewElector(lock, defaults, logger)
	if err != nil {
		t.Fatal(err)
	}
	term, err := elector.Campaign(t.Context())
	if err != nil {
		t.Fatal(err)
	}

	// Requests fail for a second, and then hang. Hold must report the failure, not the timeout.
	lock.fail = errors.New("down")
	time.AfterFunc(time.Second, func() {
		lock.set(func(l *testLock) { l.fail, l.delay = nil, time.Hour })
	})
	err = elector.Hold(t.Context(), term)
	if want := "ns/x: down"; !strings.HasSuffix(fmt.Sprint(err), want) {
		t.Errorf("Hold returned %v, want an error that ends in %q", err, want)
	}

	lock.delay = 0
	expect.ErrorIs(t, "Release", elector.Release(t.Context()), nil)
	return logOutput
}

// If someone ends the leader's term, Hold returns at once, and a renewal cannot revive the term.
func TestHoldReturnsWhenTheTermEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		elector, lock := candidate(t, &testBoard{}, "a")
		term := lead(t, elector)
		began := time.Now()
		time.AfterFunc(time.Second, func() { term.End() })

		err := elector.Hold(t.Context(), term)

		expect.ErrorIs(t, "Hold", err, ErrLost)
		expect.ErrorIs(t, "Hold", err, ErrTermOver)
		expect.Equal(t, "time until Hold returns", time.Since(began), time.Second)

		err = elector.renew(t.Context(), term)
		expect.Contains(t, "error of a renewal after the end", fmt.Sprint(err), "too late")

		lock.fail = errors.New("down")
		expect.ErrorIs(t, "Release while the server is down", elector.Release(t.Context()), lock.fail)
	})
}
