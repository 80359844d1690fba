// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package conditions

import (
	"encoding/json"
	"testing"

	"github.com/wherry-dev/wherry/controller/keep/internal/jsontree"
	"github.com/wherry-dev/wherry/internal/expect"
)

// SaveStatus compares the status that it sends with the one that the server would store.
// DroppedField returns the path of a field that got lost, or "" if there is none.

// A dropped field whose Go type lacks omitempty comes back as a zero value.
func TestDroppedFieldWithoutOmitEmpty(t *testing.T) {
	tests := map[string]struct{ sent, stored, wantPath string }{
		"stored as sent":       {sent: "begun", stored: "begun", wantPath: ""},
		"sent empty":           {sent: "", stored: "", wantPath: ""},
		"changed by admission": {sent: "begun", stored: "other", wantPath: ""},
		"stored empty":         {sent: "begun", stored: "", wantPath: "status.note"},
	}
	for name, tc := range tests {
		got := DroppedField("status", jsontree.Object{"note": tc.sent}, jsontree.Object{"note": tc.stored})

		expect.Equal(t, name, got, tc.wantPath)
	}
}

// The server is meant to remove nulls, so an object that has only nulls may disappear.
func TestNullIsNoDroppedField(t *testing.T) {
	sent := jsontree.Object{"lists": jsontree.Object{"a": nil}}

	got := DroppedField("status", sent, jsontree.Object{})

	expect.Equal(t, "dropped field", got, "")
}

func TestDroppedFieldIsFoundAtAnyDepth(t *testing.T) {
	tests := map[string]struct{ sent, stored, wantPath string }{
		"zero value":     {sent: `{"a":1,"b":0}`, stored: `{"a":1}`, wantPath: "status.b"},
		"whole list":     {sent: `{"a":[1]}`, stored: `{}`, wantPath: "status.a"},
		"in a list item": {sent: `{"a":[1,{"b":1}]}`, stored: `{"a":[1,{}]}`, wantPath: "status.a[1].b"},

		// Protobuf omits empty lists, and admission may insert items. Neither loses anything.
		"empty list":  {sent: `{"a":[]}`, stored: `{}`, wantPath: ""},
		"longer list": {sent: `{"a":[{"b":1}]}`, stored: `{"a":[{},{"b":1}]}`, wantPath: ""},
	}
	parse := func(text string) jsontree.Object {
		tree, err := jsontree.Of(json.RawMessage(text))
		expect.ErrorIs(t, "parse "+text, err, nil)
		return tree
	}
	for name, tc := range tests {
		got := DroppedField("status", parse(tc.sent), parse(tc.stored))

		expect.Equal(t, name, got, tc.wantPath)
	}
}
