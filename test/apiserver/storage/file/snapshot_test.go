// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package file

import (
	stdlog "log"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
)

// No caller gets the error of an automatic snapshot, and without snapshots the log grows forever.
// The error must reach the standard logger, which stays on when Kubernetes' logs are discarded.
func TestFailedAutomaticSnapshotIsLogged(t *testing.T) {
	tests := map[string]struct {
		failingPrefix string // of the files that cannot be created
		wantLines     int
	}{
		"new segment":   {failingPrefix: logPrefix, wantLines: 1},
		"snapshot":      {failingPrefix: snapshotPrefix, wantLines: 1},
		"nothing fails": {failingPrefix: "other-"},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			var logged strings.Builder
			defer stdlog.SetOutput(stdlog.Writer())
			stdlog.SetOutput(&logged)

			synctest.Test(t, func(t *testing.T) {
				disk := newMemFS()
				store := openTest(t, Options{Dir: "/d", fs: disk, SnapshotBytes: 1000})
				disk.fail = func(_ int, operation, path string) (err error, shortWrite bool) {
					if operation == "create" && strings.HasPrefix(filepath.Base(path), tc.failingPrefix) {
						return errDevice, false
					}
					return nil, false
				}

				put(t, store, "/large", strings.Repeat("x", 1000), 0)
				synctest.Wait()
				put(t, store, "/small", "too little for another attempt", 0)
			})

			wantEqual(t, "lines", strings.Count(logged.String(), "\n"), tc.wantLines)
			wantEqual(t, "lines with the cause", strings.Count(logged.String(), errDevice.Error()), tc.wantLines)
		})
	}
}
