// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package variants

import (
	"testing"

	"github.com/wherry-dev/wherry/internal/expect"
)

// After a rejection, only the invented strings that the API server has named get their next
// candidate. Two fields can need different ones, such as a URL and a name.
func TestNextCandidate(t *testing.T) {
	const (
		item       = "{type: object, required: [bucket, url], properties: {bucket: {type: string}, url: {type: string}}}"
		sampleItem = `{"bucket":"a","url":"b"}`
		onlyURL    = `{"bucket":"invented.invalid","url":"https://invented.invalid"}`
		both       = `{"bucket":"https://invented.invalid","url":"https://invented.invalid"}`
	)
	all, _, err := derive(t, "backups: {type: array, items: "+item+"}", "backups: ["+sampleItem+"]")
	expect.ErrorIs(t, "error", err, nil)
	longerList := all[len(all)-1]

	tests := map[string]struct {
		rejected []string
		wantItem string // empty if there is nothing more to try
	}{
		"a rule on the string":       {rejected: []string{"spec.backups[1].url"}, wantItem: onlyURL},
		"a rule on its struct":       {rejected: []string{"spec.backups[1]"}, wantItem: both},
		"a denial that has no field": {rejected: nil, wantItem: both},
		"a string of the sample":     {rejected: []string{"spec.backups[0].url"}},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			next, ok := longerList.Next(tc.rejected)

			expect.Equal(t, "has a next variant", ok, tc.wantItem != "")
			if ok {
				wantList := "[" + sampleItem + "," + tc.wantItem + "]"
				expect.Equal(t, "spec", toJSON(next.Spec), `{"backups":`+wantList+"}")
				expect.Equal(t, "name", next.Name, "with spec.backups="+wantList)
			}
		})
	}
}

// A field that the API server always rejects must not keep CheckSpecs busy forever.
func TestCandidatesRunOut(t *testing.T) {
	all, _, err := derive(t, "host: {type: string, pattern: ^invented}", "")
	expect.ErrorIs(t, "error", err, nil)

	second, hasSecond := all[0].Next(nil)
	_, hasThird := second.Next(nil)

	expect.Equal(t, "has a second candidate", hasSecond, true)
	expect.Equal(t, "second candidate", second.Name, `with spec.host="invented"`)
	expect.Equal(t, "has a third candidate", hasThird, false)
}
