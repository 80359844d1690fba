// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package client

import (
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/wherry-dev/wherry/internal/expect"
)

// Only long numbers need the slow way of mergeDiff. Digits in a string must not lead to it.
func TestDigitsInADigestCostNoAllocations(t *testing.T) {
	allocations := func(digest string) float64 {
		before := &corev1.Node{}
		before.Status.Images = []corev1.ContainerImage{{Names: []string{"example.com/web@sha256:" + digest}}}
		after := before.DeepCopy()
		after.Spec.Unschedulable = true
		return testing.AllocsPerRun(200, func() {
			_, err := MergeFrom(before).Data(after)
			expect.ErrorIs(t, "Data", err, nil)
		})
	}
	const tolerance = 8 // with the race detector, sync.Pool drops items at random
	limit := allocations("abcdefabcdefabcdef") + tolerance

	for name, digest := range map[string]string{
		"after a letter": "ab1234567890123456",
		"at the start":   "1234567890123456ab",
	} {
		if got := allocations(digest); got > limit {
			t.Errorf("digits %s: got %v allocations, want at most %v", name, got, limit)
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
