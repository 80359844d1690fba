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
	// One of the default handlers sleeps until 1 ms after the last error in the process. By the clock of a run, that error
	// can be years ahead. The other one only logs.
	utilruntime.ErrorHandlers = nil
	klog.SetLogger(logr.Discard())
	log.SetLogger(logr.Discard())
	upstreamlog.SetLogger(logr.Discard())
	debug.SetGCPercent(800) // little stays alive, so the default would collect all the time
	runtime.GOMAXPROCS(1)   // goroutines mostly take turns, which is quicker and more repeatable on one processor
	m.Run()
}

// TestNeverWorse runs one seed at a time, because they share the random source of client-go.
func TestNeverWorse(t *testing.T) {
	first, count, lines := *firstFlag, uint64(1000), 80
	switch {
	case *seedFlag != 0:
		first, count, lines = *seedFlag, 1, math.MaxInt
	case *seedsFlag != 0:
		count = *seedsFlag
	case testing.Short():
		count = 100
	}
	candidate := wherry
	if *selfFlag {
		candidate = controllerRuntime
	}
	failed := 0
	for seed := first; seed < first+count; seed++ {
		if failed == 10 && *seedsFlag == 0 { // a seed that fails takes fifty times as long
			t.Fatalf("stopped after %d failed seeds; -seeds %d runs all", failed, count)
		}
		s := newScript(seed)
		t.Run(fmt.Sprint(reflect.TypeOf(s.workload).Name(), "-", seed), func(t *testing.T) {
			both := func(s *script, round int) (ours, theirs *outcome) {
				return play(t, s, candidate, round), play(t, s, controllerRuntime, round)
			}
			found, ours, theirs := beyondJitter(func(round int) (_, _ *outcome) { return both(s, round) })
			worse, unlucky := beyondLuck(found, func(round int) (_, _ *outcome) { return both(s.variant(round), round) })
			if len(worse) == 0 && len(unlucky) > 0 {
				t.Logf("bad luck in seed %d: %s", seed, unlucky[0])
			}
			if len(worse) > 0 {
				failed++
				t.Errorf("-seed %d: Wherry does worse\n  %s", seed, strings.Join(worse[:min(5, len(worse))], "\n  "))
			}
			if len(worse) > 0 || count == 1 {
				t.Logf("Script:\n%s\nWherry:\n%s\ncontroller-runtime:\n%s", s, ours.format(lines), theirs.format(lines))
			}
		})
	}
}
