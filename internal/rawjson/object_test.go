// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package rawjson

import (
	"bytes"
	"encoding/json"
	"testing"
	"unicode/utf8"
)

// FuzzParts compares with encoding/json.
func FuzzParts(f *testing.F) {
	for _, text := range []string{
		`{}`, `[]`, `null`, `"{"`, `{"b":1,"a":{"c":[1,"]"]},"":null}`, " {\n\"k:{\\\"a\\\":1}\" : true , \"\\u00e4\":-1e3 } ",
		`{"a":1,"a":2}`, `{"\\\"":1,"\\":2,"\"\n":3}`, `[ 1,"a\\",{"b":[]} ]`, " \t[1]",
	} {
		f.Add([]byte(text))
	}
	f.Fuzz(func(t *testing.T, text []byte) {
		if !json.Valid(text) || !utf8.Valid(text) {
			return
		}
		var wantItems []json.RawMessage
		isList := json.Unmarshal(text, &wantItems) == nil && wantItems != nil
		items, ok := ItemsOf(text)
		if ok != isList || len(items) != len(wantItems) {
			t.Fatalf("the items of %s are %q, %t", text, items, ok)
		}
		for i := range items {
			if !bytes.Equal(items[i], wantItems[i]) {
				t.Errorf("item %d of %s is %s", i, text, items[i])
			}
		}

		var want map[string]json.RawMessage
		parts, _ := appendParts(nil, text, '{')
		isObject := json.Unmarshal(text, &want) == nil && want != nil && len(parts) == 2*len(want)
		object, ok := ObjectOf(text)
		if ok != isObject || ok && len(object) != len(want) {
			t.Fatalf("the members of %s are %q, %t", text, object, ok)
		}
		for name, value := range want {
			if got := object.Get([]byte(name)); ok && !bytes.Equal(got, value) {
				t.Errorf("%q in %s is %s", name, text, got)
			}
		}
	})
}
