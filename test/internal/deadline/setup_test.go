// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package deadline

import (
	"flag"
	"os"
	"os/exec"
	"testing"
	"time"

	"github.com/wherry-dev/wherry/internal/expect"
)

const (
	// setUpVariable is set in a child process, whose TestMain then takes setUpTime.
	setUpVariable = "WHERRY_TEST_SLOW_SETUP"
	setUpTime     = 3 * time.Second
	childTimeout  = 5 * time.Minute

	// The values of setUpVariable.
	onlyWaits   = "only waits"
	parsesFlags = "parses the flags"
)

// TestMain records these for the test.
var (
	limitInSetUp = Never
	runBegan     time.Time
)

func TestMain(m *testing.M) {
	switch os.Getenv(setUpVariable) {
	case onlyWaits:
		time.Sleep(setUpTime)
	case parsesFlags:
		flag.Parse()
		limitInSetUp = Limit(Never)
		time.Sleep(setUpTime)
	}
	runBegan = time.Now()
	m.Run()
}

// go test's -timeout starts with m.Run, so the estimated deadline must not count a slow TestMain.
// The test runs itself in child processes that have such a TestMain.
func TestTimeoutCountsFromRun(t *testing.T) {
	if os.Getenv(setUpVariable) != "" {
		checkDeadlineInChild(t)
		return
	}

	for _, setUp := range []string{onlyWaits, parsesFlags} {
		child := exec.CommandContext(t.Context(), os.Args[0],
			"-test.timeout="+childTimeout.String(), "-test.run=^"+t.Name()+"$")
		child.Env = append(os.Environ(), setUpVariable+"="+setUp)
		if out, err := child.CombinedOutput(); err != nil {
			t.Errorf("with a TestMain that %s: %v\n%s", setUp, err, out)
		}
	}
}

func checkDeadlineInChild(t *testing.T) {
	const tolerance = time.Second / 2
	time.Sleep(time.Second) // Unlike the setup, this time must count.

	waitEnds := time.Now().Add(Limit(Never))

	want := runBegan.Add(childTimeout - maxReserve)
	if early := want.Sub(waitEnds); early >= setUpTime-tolerance {
		t.Errorf("a wait ends %v too early, so the setup was counted", early)
	}
	if late := waitEnds.Sub(want); late > tolerance {
		t.Errorf("a wait ends %v too late, want at most %v", late, tolerance)
	}
	expect.Equal(t, "limit of a wait in TestMain", limitInSetUp, Never)
}
