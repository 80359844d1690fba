// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package history

import (
	"fmt"
	"slices"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/controller/priorityqueue"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/internal/manager/debugpage"
)

// What other programs do to each pod must not push out the one edit that a person has made.
func TestEditOfAPodOutlastsFollowUps(t *testing.T) {
	tests := map[string]struct {
		fields      []string
		wantNotable bool // nothing tells an unknown program from a person
	}{
		"scheduler":      {fields: []string{"spec.nodeName", "status.conditions"}},
		"with a zone":    {fields: []string{"metadata.labels[topology.kubernetes.io/zone]", "spec.nodeName"}},
		"kubelet":        {fields: []string{"metadata.deletionGracePeriodSeconds"}},
		"network plugin": {fields: []string{"metadata.annotations[example.com/ip]"}, wantNotable: true},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			recorder := newShownRecorder()
			edited := []string{"metadata.annotations.note"}
			play(recorder, "web", script{updated: "web-0", fields: edited})

			for i := range 2 * maxRuns {
				play(recorder, "web", script{updated: fmt.Sprint("web-", i), fields: tc.fields})
			}

			runs := runsOf(recorder, "web")
			isTheEdit := func(r debugpage.Run) bool { return slices.Equal(r.Causes[0].Fields, edited) }
			expect.Equal(t, "the edit is kept", slices.ContainsFunc(runs, isTheEdit), true)
			expect.Equal(t, "a follow-up is notable", runs[len(runs)-1].Notable, tc.wantNotable)
		})
	}
}

// Only the update that sets deletionTimestamp requests the deletion. When the kubelet ends the grace
// period, the timestamp merely follows.
func TestOnlyTheFirstDeletionTimestampIsAChange(t *testing.T) {
	terminating := func(grace int64) *corev1.Pod {
		return &corev1.Pod{ObjectMeta: metav1.ObjectMeta{
			DeletionTimestamp: new(metav1.NewTime(time.Unix(1000+grace, 0))), DeletionGracePeriodSeconds: &grace,
		}}
	}
	fieldsOf := func(before, after *corev1.Pod) []string {
		return newShownRecorder().Describe("web", NewEvent(priorityqueue.Updated, before, after)).Fields
	}

	expect.Equal(t, "request", fieldsOf(&corev1.Pod{}, terminating(30)),
		[]string{"metadata.deletionGracePeriodSeconds", "metadata.deletionTimestamp"})
	expect.Equal(t, "end of the grace period", fieldsOf(terminating(30), terminating(0)),
		[]string{"metadata.deletionGracePeriodSeconds"})
}
