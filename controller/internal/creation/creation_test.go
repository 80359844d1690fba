// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package creation

import (
	"fmt"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/internal/expect"
)

// These conditions are stored in clusters, so their reasons and their meaning must not change.
func TestStoredConditionsKeepTheirStates(t *testing.T) {
	expect.Equal(t, "reasons", []string{ReasonSent, ReasonAccepted, ReasonFound, ReasonVanished},
		[]string{"Sent", "Accepted", "Found", "Vanished"})

	now := time.Now()
	expect.Equal(t, "no condition", StateOf(nil, time.Minute, now), None)
	for _, tc := range []struct {
		status          metav1.ConditionStatus
		reason, message string
		recent, later   State
	}{
		{"Unknown", "Sent", "", Sent, Overdue},
		{"Unknown", "Accepted", "", Sent, NeverShown},
		{"Unknown", "Refused", "the name is taken", Rejected, Overdue},
		{"True", "Found", "", New, Seen},
		{"True", "Vanished", "", Vanished, Vanished},
		{"False", "Deleting", "the request has been sent", NewNotDeleted, NotDeleted},
		{"False", "Deleting", "", Deleted, Deleted},
	} {
		condition := &metav1.Condition{Status: tc.status, Reason: tc.reason, Message: tc.message, LastTransitionTime: metav1.NewTime(now)}
		expect.Equal(t, fmt.Sprint(tc, " at first"), StateOf(condition, time.Minute, now), tc.recent)
		expect.Equal(t, fmt.Sprint(tc, " later"), StateOf(condition, time.Minute, now.Add(time.Hour)), tc.later)
	}
}
