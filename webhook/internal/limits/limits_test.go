// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package limits

import (
	"strings"
	"testing"
)

func TestLimitsAreExact(t *testing.T) {
	repeated := func(open, item, end string) func(int) string {
		return func(n int) string { return open + strings.Repeat(item+",", n-1) + item + end }
	}
	for _, c := range []struct {
		text  func(n int) string
		limit int
		says  string
	}{
		{func(n int) string { return strings.Repeat("[", n) + strings.Repeat("]", n) }, maxLevels, "levels"},
		{func(n int) string { return strings.Repeat(`{"}\\":`, n) + "1" + strings.Repeat("}", n) }, maxLevels, "levels"},
		{repeated("[", "\n { }", "]"), maxItems, "objects in lists"},
		{repeated("[", "null", "]"), maxItems, "objects in lists"},
		{repeated("[", "[]", "]"), maxAllItems, "list items"},
		{repeated(`{"a":{"b":[`, "1", `],"c":1}}`), maxAllItems, "list items"},
		{repeated("[", `"\",{:"`, "]"), maxAllItems, "list items"},
		{repeated("{", `"f":{}`, "}"), maxValues, "values"}, // as in managedFields
	} {
		if err := Check("it", []byte(c.text(c.limit)), 1); err != nil {
			t.Errorf("%s at the limit: %v", c.text(2), err)
		}
		past := []byte(c.text(c.limit + 1))
		if err := Check("it", past, 1); err == nil || !strings.Contains(err.Error(), c.says) {
			t.Errorf("%s past the limit: %v", c.text(2), err)
		}
		if err := Check("it", past, 2); err != nil {
			t.Errorf("%s as two objects: %v", c.text(2), err)
		}
	}
}

func TestHasLongPath(t *testing.T) {
	long := strings.Repeat("k", 30)
	for text, want := range map[string]bool{
		`{"a":{"b":[1]},"c":{"d":[2]}}`:                  false,
		`{"a":{"b":[[1]]}}`:                              true,
		`{"` + long + `":[1]}`:                           true,
		`{"` + long[:12] + `":{"` + long[:12] + `":{}}}`: true,
		`{"` + long + `":1,"a":{}}`:                      false, // its path is built once
		`["` + long + `",{"a":"\"[[[["}]`:                false,
		`]]"\`:                                           false,
	} {
		if got := HasLongPath([]byte(text), 20, 3); got != want {
			t.Errorf("%s: got %v", text, got)
		}
	}
}

func TestInvalidJSONIsLeftToTheDecoder(t *testing.T) {
	for _, text := range []string{"", `"`, `"\`, "]]", ","} {
		if err := Check("it", []byte(text), 1); err != nil {
			t.Errorf("%q: %v", text, err)
		}
	}
}
