// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package limits

import (
	"fmt"
	"strings"
	"testing"

	"github.com/wherry-dev/wherry/internal/expect"
)

// Values for the last argument of Check, which multiplies each limit.
const oneObject, twoObjects = 1, 2

// jsonBuilder returns a JSON document with n levels or items.
type jsonBuilder func(n int) string

// nested builds documents in which n pairs of prefix and suffix surround core.
func nested(prefix, core, suffix string) jsonBuilder {
	return func(n int) string { return strings.Repeat(prefix, n) + core + strings.Repeat(suffix, n) }
}

// repeated builds documents with n comma-separated items between prefix and suffix.
func repeated(prefix, item, suffix string) jsonBuilder {
	return func(n int) string { return prefix + strings.Repeat(item+",", n-1) + item + suffix }
}

func listOf(item string) jsonBuilder { return repeated("[", item, "]") }

// Check accepts a document at each limit, and rejects one more level or item. White space, and
// punctuation inside strings, must not affect the counts.
func TestLimitsAreExact(t *testing.T) {
	const trickyKey, trickyString = `"}\\"`, `"\",{:"` // with escapes and JSON punctuation
	tests := map[string]struct {
		build   jsonBuilder
		limit   int
		wantErr string
	}{
		"nested lists":    {build: nested("[", "", "]"), limit: maxLevels, wantErr: "levels"},
		"nested objects":  {build: nested("{"+trickyKey+":", "1", "}"), limit: maxLevels, wantErr: "levels"},
		"list of objects": {build: listOf("\n { }"), limit: maxItems, wantErr: "objects in lists"},
		"list of nulls":   {build: listOf("null"), limit: maxItems, wantErr: "objects in lists"},
		"list of lists":   {build: listOf("[]"), limit: maxAllItems, wantErr: "list items"},
		"list of strings": {build: listOf(trickyString), limit: maxAllItems, wantErr: "list items"},
		"fields do not count as list items": {
			build: repeated(`{"a":{"b":[`, "1", `],"c":1}}`), limit: maxAllItems, wantErr: "list items",
		},
		"many empty fields, as in managedFields": {
			build: repeated("{", `"f":{}`, "}"), limit: maxValues, wantErr: "values",
		},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			atLimit := []byte(tc.build(tc.limit))
			overLimit := []byte(tc.build(tc.limit + 1))

			err := Check("the object", atLimit, oneObject)
			expect.ErrorIs(t, "at the limit", err, nil)

			err = Check("the object", overLimit, oneObject)
			expect.Contains(t, "error over the limit", fmt.Sprint(err), tc.wantErr)

			err = Check("the objects", overLimit, twoObjects)
			expect.ErrorIs(t, "with the limit for two objects", err, nil)
		})
	}
}

// HasLongPath looks for an object or list that is too deep, or whose JSON Pointer is too long.
func TestHasLongPath(t *testing.T) {
	const maxLength, maxDepth = 20, 3
	tests := map[string]struct {
		json string
		want bool
	}{
		"three levels":              {json: `{"a":{"b":[1]},"c":{"d":[2]}}`, want: false},
		"four levels":               {json: `{"a":{"b":[[1]]}}`, want: true},
		"long key of a list":        {json: `{"this key has thirty characters":[1]}`, want: true},
		"short keys add up":         {json: `{"twelve bytes":{"twelve bytes":{}}}`, want: true},
		"long key of a number":      {json: `{"this key has thirty characters":1,"a":{}}`, want: false},
		"string values are skipped": {json: `["a value with thirty characters",{"a":"\"[[[["}]`, want: false},
		"invalid JSON":              {json: `]]"\`, want: false},
	}
	for name, tc := range tests {
		got := HasLongPath([]byte(tc.json), maxLength, maxDepth)

		expect.Equal(t, name, got, tc.want)
	}
}

// Check only counts. It must neither fail nor panic for invalid JSON.
func TestInvalidJSONIsLeftToTheDecoder(t *testing.T) {
	for _, text := range []string{"", `"`, `"\`, "]]", ","} {
		err := Check("the object", []byte(text), oneObject)

		expect.ErrorIs(t, fmt.Sprintf("Check(%q)", text), err, nil)
	}
}
