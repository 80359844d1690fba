// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package log

import (
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/go-logr/logr"

	"github.com/wherry-dev/wherry/internal/expect"
)

// If a program has not called SetLogger within unsetAfter, the next message prints a hint to
// stderr. The hint is a single line that says where the message was logged.
func TestHintIsOneLineWithTheCaller(t *testing.T) {
	overdueRoot := &root{created: time.Now().Add(-unsetAfter), onUnset: warnUnset}
	var wantSuffix string

	hint := captureStderr(t, func() {
		_, file, line, _ := runtime.Caller(0) // must directly precede the log call
		logr.New(&deferredSink{root: overdueRoot}).WithName("a").Info("dropped")
		wantSuffix = fmt.Sprintf("logged at %s:%d.\n", file, line+1)
	})

	expect.Equal(t, "lines in the hint", strings.Count(hint, "\n"), 1)
	if !strings.HasSuffix(hint, wantSuffix) {
		t.Errorf("hint = %q, want the suffix %q", hint, wantSuffix)
	}
}

// captureStderr returns what f writes to os.Stderr.
func captureStderr(t *testing.T, f func()) string {
	file, err := os.Create(filepath.Join(t.TempDir(), "stderr"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = file.Close() })

	original := os.Stderr
	os.Stderr = file
	f()
	os.Stderr = original

	output, err := os.ReadFile(file.Name())
	if err != nil {
		t.Fatal(err)
	}
	return string(output)
}
