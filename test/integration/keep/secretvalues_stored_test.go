// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep_test

import (
	"context"
	"encoding/base64"
	"fmt"
	"testing"

	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/webhook/admission"
)

// A webhook sees the stored values of a Secret, which can differ from the desired ones. If its
// denial quotes them, they must reach neither the log nor the owner's status.
func TestDenialShowsNoStoredValue(t *testing.T) {
	const password = "stored-password"
	encodedPassword := base64.StdEncoding.EncodeToString([]byte(password))
	stored := secretYAML.with("stringData.password", password)
	desired := secretYAML.with("metadata.labels", "{zone: b}")
	applyStored := func(f *fixture) { f.mustApplyChild(stored) }

	tests := map[string]struct {
		create    func(*fixture)
		operation string
		write     func(*fixture) error
	}{
		"Initial": {
			create:    applyStored,
			operation: "UPDATE",
			write:     func(f *fixture) error { return f.applyChild(desired, keep.Initial("data.password")) },
		},
		"Once": {
			create:    func(f *fixture) { f.createAsEarlierRelease(f.object(stored)) },
			operation: "UPDATE",
			write:     func(f *fixture) error { return f.applyChild(desired, keep.Once) },
		},
		"Retain in Delete": {
			create:    applyStored,
			operation: "UPDATE",
			write: func(f *fixture) error {
				return defaultSet.Delete(f.Context(), liveClient, f.site, keep.With(f.object(desired), keep.Retain))
			},
		},
		"pruning": {
			create:    applyStored,
			operation: "DELETE",
			write:     func(f *fixture) error { return f.applyChildren() },
		},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			test.create(f)
			f.denyWrites(test.operation, "secrets", f.object(stored), func(context.Context, admission.Request) admission.Response {
				return admission.Denied(password + " (" + encodedPassword + ") is too weak")
			})

			err := f.runStatus(func(context.Context, *Site) error { return test.write(f) })

			f.wantError(err, "is too weak")
			errorAndStatus := fmt.Sprintf("%+v %v", err, f.site.Status)
			f.wantNoSubstring(errorAndStatus, password)
			f.wantNoSubstring(errorAndStatus, encodedPassword)
		})
	}
}
