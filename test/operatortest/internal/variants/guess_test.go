// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package variants

import (
	"strings"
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

// A string that may be a name keeps the word that excuses a missing permission for that name, unless
// the API server has rejected that very string.
func TestOnlyARejectedStringGetsEachCandidate(t *testing.T) {
	const backup = "{type: object, required: [bucket, url], properties: {bucket: {type: string}, url: {type: string}}}"
	all, _, err := derive(t, "backup: "+backup, "")
	expect.ErrorIs(t, "error", err, nil)

	tests := map[string]struct {
		rejected     []string
		wantDuration bool
	}{
		"a denial that has no field": {rejected: nil},
		"a rule on the struct":       {rejected: []string{"spec.backup"}},
		"a rule on the URL":          {rejected: []string{"spec.backup.url"}, wantDuration: true},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			var specs []string
			for v, ok := all[0], true; ok; v, ok = v.Next(tc.rejected) {
				specs = append(specs, toJSON(v.Spec))
			}

			tried := strings.Join(specs, "\n")
			expect.Equal(t, "tried a duration as the name", strings.Contains(tried, `"bucket":"3s"`), false)
			expect.Equal(t, "tried a duration as the URL", strings.Contains(tried, `"url":"3s"`), tc.wantDuration)
		})
	}
}
