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
)

func TestHintIsOneLineWithTheCaller(t *testing.T) {
	file, err := os.Create(filepath.Join(t.TempDir(), "stderr"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = file.Close() })
	late := &root{created: time.Now().Add(-unsetAfter), onUnset: warnUnset}
	stderr := os.Stderr
	os.Stderr = file
	_, name, line, _ := runtime.Caller(0)
	logr.New(&deferredSink{root: late}).WithName("a").Info("dropped")
	os.Stderr = stderr

	hint, err := os.ReadFile(file.Name())
	want := fmt.Sprintf("logged at %s:%d.\n", name, line+1)
	if err != nil || strings.Count(string(hint), "\n") != 1 || !strings.HasSuffix(string(hint), want) {
		t.Errorf("got %q and %v, want one line that ends with %q", hint, err, want)
	}
}
