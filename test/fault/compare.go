// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package fault

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
)

// change is a difference between two states.
type change struct {
	place
	want, got string // empty for what is not there
	broken    string // instead of them: the rule that a random value breaks
}

func (c change) String() string {
	want, got := excerpts(c.want, c.got)
	switch {
	case c.broken != "":
		return fmt.Sprintf("%s %s", c.place, c.broken)
	case c.field != "" && got == "":
		return fmt.Sprintf("%s is missing, want %q", c.place, want)
	case c.field != "":
		return fmt.Sprintf("%s is %q, want %q", c.place, got, want)
	case got == "":
		return c.object + " is missing"
	case want == "":
		return c.object + " is there, and should not be"
	default:
		return fmt.Sprintf("%s: there are %s, want %s", c.object, got, want)
	}
}

// excerpts shortens long texts to where they begin to differ.
func excerpts(a, b string) (string, string) {
	const width, lead = 100, 20
	if max(len(a), len(b)) <= width {
		return a, b
	}
	from := max(0, len(commonPrefix(a, b))-lead)
	cut := func(text string) string {
		if from > 0 {
			text = "…" + text[from:]
		}
		if len(text) > width {
			text = text[:width] + "…"
		}
		return text
	}
	return cut(a), cut(b)
}

func commonPrefix(a, b string) string {
	n := 0
	for n < min(len(a), len(b)) && a[n] == b[n] {
		n++
	}
	return a[:n]
}

// sortChanges puts causes before their effects: a missing object explains a wrong status.
func sortChanges(changes []change) {
	rank := func(c change) int {
		return slices.Index([]bool{
			c.field == "", c.field == uidField || c.field == ".metadata.deletionTimestamp",
			!c.inStatus() && !strings.Contains(c.field, ".metadata."), !c.inStatus(),
			strings.HasSuffix(c.field, "].status") || c.field == ".status.phase", true,
		}, true)
	}
	slices.SortFunc(changes, func(a, b change) int { return cmp.Or(rank(a)-rank(b), cmp.Compare(a.String(), b.String())) })
}

// compare returns the differences between two states.
func compare(want, got state) (changes []change) {
	count := func(objects []fields) string { return strings.TrimPrefix(fmt.Sprint(len(objects)), "0") }
	for key := range merged(want, got) {
		if len(want[key]) != len(got[key]) {
			changes = append(changes, change{place: place{object: key}, want: count(want[key]), got: count(got[key])})
			continue
		}
		left := slices.Clone(got[key])
		for _, object := range want[key] { // of several, the most similar one is meant
			at, least := 0, compareFields(key, object, left[0])
			for i := 1; i < len(left) && len(least) > 0; i++ {
				if found := compareFields(key, object, left[i]); len(found) < len(least) {
					at, least = i, found
				}
			}
			changes, left = append(changes, least...), slices.Delete(left, at, at+1)
		}
	}
	sortChanges(changes)
	return changes
}

func compareFields(object string, want, got fields) (changes []change) {
	for field := range merged(want, got) {
		c := change{place: place{object, field}, want: want[field].plain, got: got[field].plain}
		if c.want != c.got && !isTrace(c, want, got) {
			changes = append(changes, c)
		}
	}
	return changes
}

var (
	faultError     = regexp.MustCompile(`\b` + errorMark)
	conditionField = regexp.MustCompile(`^(.*[cC]onditions\[([^]]*)\])\.(\w+)$`)
	// abnormal are the conditions for which False says as much as none.
	abnormal = regexp.MustCompile(`Degraded|Fail|Error|Stalled|Suspended|Paused|Blocked|Progress|Pending|Waiting|Reconciling|Provisioning|(Creat|Updat|Upgrad|Scal)ing`)
	attempts = regexp.MustCompile(`(?i)(retries|attempts?|failures|reconciles|(retry|attempt|failure|error|reconcile)Count)$`)
)

// isTrace reports whether a difference in a status tells only how the object got to its state.
func isTrace(c change, want, got fields) bool {
	if !c.inStatus() || faultError.MatchString(c.got) {
		return false
	}
	if c.want == "" && c.got == someTime || c.want == oldGeneration && c.got == newGeneration || attempts.MatchString(c.field) {
		return true
	}
	m := conditionField.FindStringSubmatch(c.field)
	if m == nil {
		return false
	}
	wanted, status, isAbnormal := want[m[1]+".status"].plain, got[m[1]+".status"].plain, abnormal.MatchString(m[2])
	if wanted != status {
		return isAbnormal && wanted+status == "False"
	}
	healthy := isAbnormal == (status == "False")
	return m[3] == "message" || m[3] == "reason" && healthy
}

func merged[M ~map[string]V, V any](a, b M) M {
	all := M{}
	maps.Copy(all, a)
	maps.Copy(all, b)
	return all
}
