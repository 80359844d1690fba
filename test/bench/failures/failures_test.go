// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

//go:debug randseednop=0

package failures

import (
	"flag"
	"fmt"
	"math"
	"reflect"
	"runtime"
	"runtime/debug"
	"strings"
	"testing"

	"github.com/go-logr/logr"
	utilruntime "k8s.io/apimachinery/pkg/util/runtime"
	"k8s.io/klog/v2"
	upstreamlog "sigs.k8s.io/controller-runtime/pkg/log"

	"github.com/wherry-dev/wherry/client/log"
)

var (
	seedFlag  = flag.Uint64("seed", 0, "run only this seed, and log its script and all requests")
	seedsFlag = flag.Uint64("seeds", 0, "how many seeds to run (default 1000, with -short 100)")
	selfFlag  = flag.Bool("self", false, "put controller-runtime in Wherry's place: any failure is a fault of the test")
	firstFlag = flag.Uint64("first", 1, "the first of the seeds")
)

func TestMain(m *testing.M) {
	// One of the default handlers sleeps until 1 ms after the last error in the process. On the fake
	// clock of a run, that error can be years ahead. The other handler only logs.
	utilruntime.ErrorHandlers = nil
	klog.SetLogger(logr.Discard())
	log.SetLogger(logr.Discard())
	upstreamlog.SetLogger(logr.Discard())

	// Little memory stays alive, so by default the garbage collector would run all the time.
	debug.SetGCPercent(800)
	// The goroutines mostly take turns, which is quicker and more repeatable on one processor.
	runtime.GOMAXPROCS(1)
	m.Run()
}

const (
	// maxFailedSeeds ends the test early, because a seed that fails takes fifty times as long.
	maxFailedSeeds = 10
	// These limit the output for a failed seed.
	maxDifferences = 5
	maxLogLines    = 80
)

// TestNeverWorse generates a script of failures from each seed, and checks that Wherry copes with
// it no worse than controller-runtime. The package comment has the rules.
//
// The seeds cannot run in parallel, because they share the random source of client-go.
func TestNeverWorse(t *testing.T) {
	first, count := selectedSeeds()
	alwaysLog := count == 1

	failed := 0
	for seed := first; seed < first+count; seed++ {
		if failed == maxFailedSeeds && *seedsFlag == 0 {
			t.Fatalf("stopped after %d failed seeds; -seeds %d runs all", failed, count)
		}

		s := newScript(seed)
		name := fmt.Sprintf("%s-%d", reflect.TypeOf(s.workload).Name(), seed)
		if passed := t.Run(name, func(t *testing.T) { checkScript(t, seed, s, alwaysLog) }); !passed {
			failed++
		}
	}
}

// selectedSeeds returns the range of seeds that the flags ask for.
func selectedSeeds() (first, count uint64) {
	switch {
	case *seedFlag != 0:
		return *seedFlag, 1
	case *seedsFlag != 0:
		return *firstFlag, *seedsFlag
	case testing.Short():
		return *firstFlag, 100
	default:
		return *firstFlag, 1000
	}
}

// checkScript fails if Wherry does worse in a way that persists with other jitter, and in similar
// scripts.
func checkScript(t *testing.T, seed uint64, s *script, alwaysLog bool) {
	candidate := wherry
	if *selfFlag {
		candidate = controllerRuntime
	}
	runBoth := func(s *script, round int) (ours, theirs *outcome) {
		return runScript(t, s, candidate, round), runScript(t, s, controllerRuntime, round)
	}
	runSame := func(round int) (ours, theirs *outcome) { return runBoth(s, round) }
	runSimilar := func(round int) (ours, theirs *outcome) { return runBoth(s.variant(round), round) }

	found, ours, theirs := differencesBeyondJitter(runSame)
	worse, unlucky := separateBadLuck(found, runSimilar)

	if len(worse) > 0 {
		shown := worse[:min(maxDifferences, len(worse))]
		t.Errorf("-seed %d: Wherry does worse\n  %s", seed, strings.Join(shown, "\n  "))
	} else if len(unlucky) > 0 {
		t.Logf("bad luck in seed %d: %s", seed, unlucky[0])
	}
	if len(worse) > 0 || alwaysLog {
		lines := maxLogLines
		if *seedFlag != 0 {
			lines = math.MaxInt
		}
		t.Logf("Script:\n%s\nWherry:\n%s\ncontroller-runtime:\n%s",
			s, ours.formatLog(lines), theirs.formatLog(lines))
	}
}
