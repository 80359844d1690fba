// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package client

import (
	"testing"

	jsonpatch "gopkg.in/evanphx/json-patch.v4"

	"github.com/wherry-dev/wherry/internal/expect"
)

// The patch has the same bytes as that of controller-runtime's library, unless a number is long.
func TestMergeDiffMatchesLibrary(t *testing.T) {
	values := []string{
		`null`, `true`, `0`, `-0`, `1`, `1.0`, `1e2`, `0.5`, `""`, `"a<"`, `"a\u003c"`, `"\ud800"`, `[]`, `[1]`, `[1.0]`, `[null]`,
		`[{"a":1,"b":2}]`, `[{"b":2,"a":1}]`, `{}`, `{"a":null}`, `{"a":1}`, `{"a":{}}`, `{"a":{"b":1},"c":[]}`,
	}
	documents := []string{`{}`}
	for _, value := range values {
		documents = append(documents, `{"v":`+value+`}`, `{"same":1,"v":{"a":`+value+`}}`)
	}

	for _, before := range documents {
		for _, after := range documents {
			got, err := mergeDiff([]byte(before), []byte(after), nil)

			want, wantErr := jsonpatch.CreateMergePatch([]byte(before), []byte(after))
			if err != nil || wantErr != nil || string(got) != string(want) {
				t.Errorf("from %s to %s: got %s (%v), want %s (%v)", before, after, got, err, want, wantErr)
			}
		}
	}
}

// 2^53+1 is the first integer that a float64 cannot hold. No string before it may hide it.
func TestLargeNumberAfterAStringStaysExact(t *testing.T) {
	for name, list := range map[string]string{
		"digest":            `["ab1234567890123456",9007199254740993]`,
		"empty string":      `["",9007199254740993]`,
		"escaped quote":     `["\"",9007199254740993]`,
		"escaped backslash": `["\\",9007199254740993]`,
		"both escapes":      `["\\\"",9007199254740993]`,
		"negative number":   `["é",-9007199254740993]`,
	} {
		after := `{"list":` + list + `}`

		patch, err := mergeDiff([]byte(`{}`), []byte(after), nil)

		expect.ErrorIs(t, name, err, nil)
		expect.Equal(t, name, string(patch), after)
	}
}
