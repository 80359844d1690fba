// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package program

import (
	"debug/buildinfo"
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/wherry-dev/wherry/internal/expect"
)

// The state of a build is its share of the uncached packages. It names no package.
func TestBuildState(t *testing.T) {
	for _, tc := range []struct {
		name   string
		total  int64
		output string
		want   string
	}{
		{name: "before the count", want: "getting the modules"},
		{name: "one of four", total: 4, output: "fmt\n", want: "25% of the packages"},
		{name: "a download", total: 4, output: "go: downloading a v1\n", want: "0% of the packages"},
		{name: "all packages", total: 2, output: "fmt\nmain\n", want: "linking"},
		{name: "only the link is missing", total: 1, want: "linking"},
	} {
		var state buildState
		state.total.Store(tc.total)

		follow(strings.NewReader(tc.output), &state)

		expect.Equal(t, tc.name, state.String(), tc.want)
	}
}

type fakeScreen struct {
	strings.Builder
	isTerminal, isCleared bool
}

func (s *fakeScreen) Terminal() bool { return s.isTerminal }
func (s *fakeScreen) Clear()         { s.isCleared = true }

// A build reports each second to a terminal, and twice a minute to a pipe, even if the compiler is
// silent. It reports nothing after its end.
func TestBuildReports(t *testing.T) {
	for _, tc := range []struct {
		name       string
		isTerminal bool
		wantLines  int
	}{
		{name: "terminal", isTerminal: true, wantLines: 60},
		{name: "pipe", wantLines: 2},
	} {
		synctest.Test(t, func(t *testing.T) {
			out := &fakeScreen{isTerminal: tc.isTerminal}
			var state buildState
			state.total.Store(10)
			state.begun.Store(3)

			stop := state.reportTo(out)
			time.Sleep(time.Minute + time.Millisecond)
			stop()
			time.Sleep(time.Minute)

			expect.Equal(t, tc.name+": lines", strings.Count(out.String(), "\n"), tc.wantLines)
			expect.Contains(t, tc.name+": text", out.String(), ": 30% of the packages, 1m0s\n")
			expect.Equal(t, tc.name+": is the line cleared", out.isCleared, tc.isTerminal)
		})
	}
}

// Only a server for this machine gets the quick flags. One for others to download is optimized,
// even though make has those flags in its environment.
func TestOnlyALocalBuildIsQuick(t *testing.T) {
	t.Setenv("GOFLAGS", "-gcflags=-l")
	for _, tc := range []struct {
		name      string
		machine   []string
		wantFlags bool
	}{
		{name: "for this machine", machine: thisMachine, wantFlags: true},
		{name: "for others", machine: []string{"CGO_ENABLED=0"}},
	} {
		binary := t.TempDir() + "/apiserver"

		if err := compile(t.Context(), tree(t, "one").folder, binary, tc.machine, os.Stderr); err != nil {
			t.Fatalf("%s: %v", tc.name, err)
		}

		info, err := buildinfo.ReadFile(binary)
		if err != nil {
			t.Fatalf("%s: %v", tc.name, err)
		}
		expect.Equal(t, tc.name+": has -gcflags", strings.Contains(info.String(), "-gcflags"), tc.wantFlags)
	}
}
