// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package program

import (
	"fmt"
	"io"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/wherry-dev/wherry/test/internal/progress"
)

// The intervals between build progress reports. In a terminal, each report overwrites the last.
const (
	terminalPeriod = time.Second
	pipePeriod     = 30 * time.Second
)

// A buildState tracks how far the build of the API server has come, so that the user sees progress
// while they wait. It is safe for concurrent use.
type buildState struct {
	total atomic.Int64 // the packages to compile, or 0 until they are counted
	begun atomic.Int64 // the packages that the compiler has begun
}

func (s *buildState) String() string {
	begun, total := s.begun.Load(), s.total.Load()
	switch {
	case total == 0:
		return "getting the modules"
	case begun >= total-1: // The main package counts as uncached even if it needs only a link.
		return "linking"
	default:
		return fmt.Sprintf("%d%% of the packages", 100*begun/total)
	}
}

// reportTo periodically writes the progress and elapsed time to out, until stop is called.
func (s *buildState) reportTo(out io.Writer) (stop func()) {
	if file, ok := out.(*os.File); ok {
		out = progress.New(file)
	}
	period, clearLine := pipePeriod, func() {}
	if screen, ok := out.(screen); ok && screen.Terminal() {
		period, clearLine = terminalPeriod, screen.Clear
	}

	start, ticks := time.Now(), time.Tick(period)
	stopped := make(chan struct{})
	var reporter sync.WaitGroup
	reporter.Go(func() {
		for {
			select {
			case <-stopped:
				return
			case <-ticks:
				elapsed := time.Since(start).Round(time.Second)
				_, _ = fmt.Fprintf(out, "building the API server program: %s, %s\n", s, elapsed)
			}
		}
	})

	return func() {
		close(stopped)
		reporter.Wait()
		clearLine()
	}
}

// A screen is an output that may overwrite its progress lines, as a [progress.Writer] does.
type screen interface {
	Terminal() bool
	Clear()
}
