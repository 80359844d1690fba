// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package deadline

import (
	"flag"
	"os"
	"os/exec"
	"testing"
	"time"
)

// slowSetUp names the variable that makes TestMain take setUpTime.
const (
	slowSetUp = "WHERRY_TEST_SLOW_SETUP"
	setUpTime = 3 * time.Second
)

var (
	limitInSetUp = Never
	runBegan     time.Time
)

func TestMain(m *testing.M) {
	if form := os.Getenv(slowSetUp); form != "" {
		if form == "parses the flags" {
			flag.Parse()
			limitInSetUp = Limit(Never)
		}
		time.Sleep(setUpTime)
	}
	runBegan = time.Now()
	m.Run()
}

func TestTimeoutCountsFromRun(t *testing.T) {
	if os.Getenv(slowSetUp) == "" {
		for _, form := range []string{"only waits", "parses the flags"} {
			child := exec.CommandContext(t.Context(), os.Args[0], "-test.timeout=5m", "-test.run=^"+t.Name()+"$")
			child.Env = append(os.Environ(), slowSetUp+"="+form)
			if out, err := child.CombinedOutput(); err != nil {
				t.Errorf("TestMain %s: %v\n%s", form, err, out)
			}
		}
		return
	}

	time.Sleep(time.Second) // this does count
	got := time.Now().Add(Limit(Never))
	want := runBegan.Add(5*time.Minute - maxReserve)
	if early := want.Sub(got); early >= setUpTime-time.Second/2 || early < -time.Second/2 {
		t.Errorf("a wait ends at %v, want about %v", got, want)
	}
	if limitInSetUp != Never {
		t.Errorf("a wait in TestMain has the limit %v, want none", limitInSetUp)
	}
}
