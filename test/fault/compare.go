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

	"github.com/wherry-dev/wherry/test/internal/jsontree"
)

// A change is one difference between the expected objects and those that a run produced. It becomes
// a line of the failure report. Which of its fields are set depends on the changeKind.
type change struct {
	place
	wantCount, gotCount int    // the numbers of objects, if place is a whole object
	want, got           string // the values, if place is a field; empty if the field is absent
	broken              string // the violated rule, which is reported instead of counts or values
}

type changeKind int

const (
	wrongCount   changeKind = iota // there are too many or too few objects
	missingField                   // a wanted field is absent
	extraField                     // a field is present, but not wanted
	wrongValue                     // a field has another value
	brokenRule                     // a field violates a rule, such as "must stay the same"
)

func (c change) kind() changeKind {
	switch {
	case c.broken != "":
		return brokenRule
	case c.field == "":
		return wrongCount
	case c.got == "":
		return missingField
	case c.want == "":
		return extraField
	default:
		return wrongValue
	}
}

func (c change) String() string {
	want, got := excerpts(c.want, c.got)
	switch c.kind() {
	case brokenRule:
		return fmt.Sprintf("%s %s", c.place, c.broken)
	case wrongCount:
		return c.describeCount()
	case missingField:
		return fmt.Sprintf("%s is missing, want %q", c.place, want)
	default:
		return fmt.Sprintf("%s is %q, want %q", c.place, got, want)
	}
}

func (c change) describeCount() string {
	switch {
	case c.gotCount == 0:
		return c.object + " is missing"
	case c.wantCount == 0:
		return c.object + " exists, but should not"
	default:
		return fmt.Sprintf("%s: found %d, want %d", c.object, c.gotCount, c.wantCount)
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
	slices.SortFunc(changes, func(a, b change) int {
		return cmp.Or(cmp.Compare(rankOf(a.place), rankOf(b.place)), cmp.Compare(a.String(), b.String()))
	})
}

// Ranks determine the order of changes in a report, from the likeliest cause to the likeliest
// effect.
const (
	rankObject = iota
	rankRecreationOrDeletion
	rankContent
	rankMetadata
	rankConditionOrPhase
	rankOtherStatus
)

func rankOf(p place) int {
	switch {
	case p.field == "":
		return rankObject
	case p.field == uidField || p.field == ".metadata.deletionTimestamp":
		return rankRecreationOrDeletion
	case !p.inStatus() && !strings.Contains(p.field, ".metadata."):
		return rankContent
	case !p.inStatus():
		return rankMetadata
	case strings.HasSuffix(p.field, "].status") || p.field == ".status.phase":
		return rankConditionOrPhase
	default:
		return rankOtherStatus
	}
}

// compare returns the differences between the expected objects (want) and the actual ones (got),
// with the likeliest cause first. It compares the fields of objects only if both states have the
// same number of objects under their key.
func compare(want, got state) (changes []change) {
	for key := range merged(want, got) {
		if len(want[key]) != len(got[key]) {
			changes = append(changes, change{place: place{object: key}, wantCount: len(want[key]), gotCount: len(got[key])})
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
			changes = append(changes, bestDiff...)
			unmatched = slices.Delete(unmatched, best, best+1)
		}
	}

	sortChanges(changes)
	return changes
}

// compareFields returns the fields that differ between two versions of an object, apart from
// harmless differences in the status (see isTrace).
func compareFields(object string, want, got fields) (changes []change) {
	for _, field := range jsontree.Differences(want, got) {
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

	// abnormal matches condition types that describe a problem or a transition, such as Degraded or
	// Progressing. For these, False means the same as being absent.
	abnormal = regexp.MustCompile(`Degraded|Fail|Error|Stalled|Suspended|Paused|Blocked|Progress|Pending|Waiting|Reconciling|Provisioning|(Creat|Updat|Upgrad|Scal)ing`)

	// attempts matches the paths of retry counters.
	attempts = regexp.MustCompile(`(?i)(retries|attempts?|failures|reconciles|(retry|attempt|failure|error|reconcile)Count)$`)
)

// isTrace reports whether c is only a trace: a status difference that shows that the object took
// another path to the same result, such as a higher retry count. Traces are expected after a fault,
// so they are not reported. An injected error that lingers in the status is never a trace.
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

	return isTraceInCondition(c.field, want, got)
}

// isTraceInCondition reports whether path is a field of a condition, and the objects want and got
// may differ in it without disagreeing about what the condition means.
func isTraceInCondition(path string, want, got fields) bool {
	match := conditionField.FindStringSubmatch(path)
	if match == nil {
		return false
	}
	conditionPath, conditionType, field := match[1], match[2], match[3]
	wantStatus := want[conditionPath+".status"].plain
	gotStatus := got[conditionPath+".status"].plain

	if wantStatus != gotStatus {
		return abnormal.MatchString(conditionType) && isFalseOrAbsent(wantStatus) && isFalseOrAbsent(gotStatus)
	}

	// The statuses agree, so the message may differ. So may the reason, if the condition is healthy.
	return field == "message" || (field == "reason" && isHealthy(conditionType, gotStatus))
}

func isFalseOrAbsent(status string) bool { return status == "False" || status == "" }

func isHealthy(conditionType, status string) bool {
	if abnormal.MatchString(conditionType) {
		return status == "False"
	}
	return status != "False"
}

// merged returns the union of two maps.
func merged[M ~map[string]V, V any](a, b M) M {
	all := M{}
	maps.Copy(all, a)
	maps.Copy(all, b)
	return all
}
