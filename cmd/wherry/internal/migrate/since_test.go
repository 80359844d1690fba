// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package migrate

import (
	"testing"

	"github.com/wherry-dev/wherry/cmd/wherry/internal/origin"
)

// An operator that builds is told what has changed in silence since its own version, also when
// the command is repeated. TestOlderControllerRuntime in test/release covers the edits.
func TestChangesThatStillCompile(t *testing.T) {
	proxy := setUpProxy(t)
	for _, version := range []string{"v0.20.4", "v0.21.0", "v0.23.0"} {
		addToProxy(t, proxy, origin.ControllerRuntime+"@"+version, files{
			"go.mod": "module " + origin.ControllerRuntime + "\ngo 1.24.0\n",
			"x.go":   "package x",
		})
	}
	wherry := newCheckout(t, t.TempDir())

	tests := map[string]struct{ want, unwanted []string }{
		"v0.20.4": {want: []string{"QPS", "workqueue_depth", "creationTimestamp", "TypeMeta"}},
		"v0.21.0": {want: []string{"workqueue_depth", "creationTimestamp", "TypeMeta"}, unwanted: []string{"QPS"}},
		"v0.22.4": {want: []string{"workqueue_depth"}, unwanted: []string{"QPS", "creationTimestamp", "TypeMeta"}},
		"v0.23.0": {unwanted: []string{"Check these changes"}},
	}
	for version, tc := range tests {
		t.Run(version, func(t *testing.T) {
			dir := newOperator(t, t.TempDir())
			runGo(t, dir, "get "+origin.ControllerRuntime+"@"+version)
			before := readFiles(t, dir)

			for range 2 {
				output := mustMigrate(t, wherry, dir)
				wantContains(t, output, tc.want...)
				wantNotContains(t, output, tc.unwanted...)
			}

			mustUndo(t, dir)
			wantUnchanged(t, dir, before)
		})
	}
}
