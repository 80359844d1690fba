// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep

import (
	"testing"

	"github.com/wherry-dev/wherry/controller/keep/internal/jsontree"
)

func TestDroppedFieldWithoutOmitEmpty(t *testing.T) {
	for _, test := range []struct{ sent, stored, want string }{
		{"begun", "begun", ""},
		{"", "", ""},
		{"begun", "changed by admission", ""},
		{"begun", "", "status.note"},
	} {
		got := droppedField("status", jsontree.Object{"note": test.sent}, jsontree.Object{"note": test.stored})
		if got != test.want {
			t.Errorf("%+v: got %q", test, got)
		}
	}
}

func TestNullIsNoDroppedField(t *testing.T) {
	if got := droppedField("status", jsontree.Object{"lists": jsontree.Object{"a": nil}}, jsontree.Object{}); got != "" {
		t.Errorf("got %q", got)
	}
}
