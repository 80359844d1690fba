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
	want, got string // the field's values, or the numbers of objects; empty if absent
	broken    string // describes a violated rule, in place of want and got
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
		return c.object + " exists, but should not"
	default:
		return fmt.Sprintf("%s: found %s, want %s", c.object, got, want)
	}
}

// excerpts shortens two long texts to the region where they begin to differ.
func excerpts(a, b string) (string, string) {
	const width, lead = 100, 20 // lead is the context that is kept before the first difference
	if max(len(a), len(b)) <= width {
		return a, b
	}

	start := max(0, len(commonPrefix(a, b))-lead)
	cut := func(text string) string {
		if start > 0 {
			text = "…" + text[start:]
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

// sortChanges sorts likely causes before their effects. For example, a missing object explains a
// wrong status.
func sortChanges(changes []change) {
	// The rank of a change is the index of the first condition that it meets.
	rank := func(c change) int {
		return slices.Index([]bool{
			c.field == "",
			c.field == uidField || c.field == ".metadata.deletionTimestamp",
			!c.inStatus() && !strings.Contains(c.field, ".metadata."),
			!c.inStatus(),
			strings.HasSuffix(c.field, "].status") || c.field == ".status.phase",
			true,
		}, true)
	}

	slices.SortFunc(changes, func(a, b change) int { return cmp.Or(rank(a)-rank(b), cmp.Compare(a.String(), b.String())) })
}

// compare returns the differences between two states.
func compare(want, got state) (changes []change) {
	// count formats the number of objects, with "" for none.
	count := func(objects []fields) string { return strings.TrimPrefix(fmt.Sprint(len(objects)), "0") }

	for key := range merged(want, got) {
		if len(want[key]) != len(got[key]) {
			changes = append(changes, change{place: place{object: key}, want: count(want[key]), got: count(got[key])})
			continue
		}

		// Objects with generated names share a key. Pair each wanted object with the most similar
		// one that is still unmatched.
		unmatched := slices.Clone(got[key])
		for _, object := range want[key] {
			best, bestDiff := 0, compareFields(key, object, unmatched[0])
			for i := 1; i < len(unmatched) && len(bestDiff) > 0; i++ {
				if diff := compareFields(key, object, unmatched[i]); len(diff) < len(bestDiff) {
					best, bestDiff = i, diff
				}
			}
			changes, unmatched = append(changes, bestDiff...), slices.Delete(unmatched, best, best+1)
		}
	}

	sortChanges(changes)
	return changes
}

// compareFields returns the significant differences between two versions of an object.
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
	// faultError matches the text of an injected error.
	faultError = regexp.MustCompile(`\b` + errorMark)

	// conditionField matches the path of a field in a condition. Its groups are the condition's
	// path, the condition's type and the field's name.
	conditionField = regexp.MustCompile(`^(.*[cC]onditions\[([^]]*)\])\.(\w+)$`)

	// abnormal matches the condition types for which False means the same as being absent.
	abnormal = regexp.MustCompile(`Degraded|Fail|Error|Stalled|Suspended|Paused|Blocked|Progress|Pending|Waiting|Reconciling|Provisioning|(Creat|Updat|Upgrad|Scal)ing`)

	// attempts matches the paths of retry counters.
	attempts = regexp.MustCompile(`(?i)(retries|attempts?|failures|reconciles|(retry|attempt|failure|error|reconcile)Count)$`)
)

// isTrace reports whether c is a harmless trace in the status: it shows how the object reached its
// state, not that the state is different. A leftover injected error is never harmless.
func isTrace(c change, want, got fields) bool {
	if !c.inStatus() || faultError.MatchString(c.got) {
		return false
	}

	// A retry may add a timestamp, update observedGeneration or increase a counter.
	addsTimestamp := c.want == "" && c.got == someTime
	updatesGeneration := c.want == oldGeneration && c.got == newGeneration
	if addsTimestamp || updatesGeneration || attempts.MatchString(c.field) {
		return true
	}

	m := conditionField.FindStringSubmatch(c.field)
	if m == nil {
		return false
	}

	wantStatus, gotStatus, isAbnormal := want[m[1]+".status"].plain, got[m[1]+".status"].plain, abnormal.MatchString(m[2])
	if wantStatus != gotStatus {
		return isAbnormal && wantStatus+gotStatus == "False" // one is False, the other absent
	}

	// With the same status, the message may differ, and so may the reason of a healthy condition.
	healthy := isAbnormal == (gotStatus == "False")
	field := m[3]
	return field == "message" || (field == "reason" && healthy)
}

// merged returns the union of two maps.
func merged[M ~map[string]V, V any](a, b M) M {
	all := M{}
	maps.Copy(all, a)
	maps.Copy(all, b)
	return all
}
