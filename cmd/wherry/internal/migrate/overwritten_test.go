// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package migrate

import (
	"bytes"
	"context"
	"strings"
	"testing"
)

// hookedOutput collects a command's output, and calls action at each message with the prefix.
type hookedOutput struct {
	strings.Builder
	prefix string
	action func()
}

func (o *hookedOutput) Write(message []byte) (int, error) {
	if bytes.HasPrefix(message, []byte(o.prefix)) {
		o.action()
	}
	return o.Builder.Write(message)
}

// An edit of go.mod while a command runs is not lost in silence. The command's own changes cause no
// warning.
func TestOverwrittenEditIsPrinted(t *testing.T) {
	setUpProxy(t)
	wherry := newCheckout(t, t.TempDir())
	const note = "// my note\n"

	tests := map[string]struct {
		atMessage       string
		edit            string
		undo, interrupt bool
		wantWarnings    int
	}{
		"edit before the write":   {atMessage: "Updating go.mod", edit: note, wantWarnings: 1},
		"edit before a rollback":  {atMessage: "Running go mod vendor", edit: note, interrupt: true, wantWarnings: 1},
		"edit during an undo":     {atMessage: "Checking", edit: note, undo: true, wantWarnings: 1},
		"rollback of a migration": {atMessage: "Running go mod vendor", interrupt: true},
		"rollback of an undo":     {atMessage: "Running go mod vendor", undo: true, interrupt: true},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			dir := newOperator(t, t.TempDir())
			runGo(t, dir, "mod vendor")
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			output := &hookedOutput{prefix: tc.atMessage, action: func() {
				writeFiles(t, dir, files{"go.mod": tc.edit + readGoMod(t, dir)})
				if tc.interrupt {
					cancel()
				}
			}}

			var err error
			if tc.undo {
				mustMigrate(t, wherry, dir)
				err = Undo(ctx, output, dir)
			} else {
				err = Run(ctx, output, wherry, dir)
			}

			if failed := err != nil; failed != tc.interrupt {
				t.Errorf("the command returned %v, want a failure: %t", err, tc.interrupt)
			}
			wantCount(t, output.String(), "changed while this command ran", tc.wantWarnings)
			wantCount(t, output.String(), "+"+note, tc.wantWarnings)
		})
	}
}
