// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package events

import (
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/internal/expect"
)

func at(second int64, pod, message string) corev1.Event {
	return corev1.Event{
		InvolvedObject: corev1.ObjectReference{Kind: "Pod", Name: pod},
		LastTimestamp:  metav1.Unix(second, 0),
		Reason:         "Failed",
		Message:        message,
	}
}

// A failure shows each recent cause once, newest first.
func TestWhichEventsAreShown(t *testing.T) {
	series := at(1, "a", "x")
	series.Series = &corev1.EventSeries{LastObservedTime: metav1.NewMicroTime(time.Unix(20, 0))}
	tests := map[string]struct {
		events []corev1.Event
		want   []string
	}{
		"before the test": {[]corev1.Event{at(9, "a", "x")}, []string{}},
		"two causes":      {[]corev1.Event{at(10, "a", "x"), at(11, "b", "y")}, []string{"Pod b: Failed: y", "Pod a: Failed: x"}},
		"replicas":        {[]corev1.Event{at(10, "a", "x"), at(11, "b", "x")}, []string{"Pod b: Failed: x"}},
		"retries":         {[]corev1.Event{at(10, "a", "x"), at(11, "a", "y")}, []string{"Pod a: Failed: y"}},
		"series":          {[]corev1.Event{series}, []string{"Pod a: Failed: x"}},
	}
	for name, tc := range tests {
		text := describe(tc.events, time.Unix(10, 500))

		expect.Equal(t, name, strings.Split(text, "\n    ")[1:], tc.want)
	}
}

// A deleted pod's wait for its PVC is shown only while a PVC in its namespace is pending.
func TestWaitOfADeletedPod(t *testing.T) {
	event := at(10, "deleted", "pod has unbound immediate PersistentVolumeClaims")
	event.InvolvedObject.Namespace = "shop"
	tests := map[string]struct {
		namespace    string
		phase        corev1.PersistentVolumeClaimPhase
		wantOutdated bool
	}{
		"pending":                      {namespace: "shop", phase: corev1.ClaimPending},
		"bound":                        {namespace: "shop", phase: corev1.ClaimBound, wantOutdated: true},
		"pending in another namespace": {namespace: "other", phase: corev1.ClaimPending, wantOutdated: true},
	}
	for name, tc := range tests {
		claim := corev1.PersistentVolumeClaim{
			ObjectMeta: metav1.ObjectMeta{Namespace: tc.namespace},
			Status:     corev1.PersistentVolumeClaimStatus{Phase: tc.phase},
		}

		outdated := isOutdated(event, nil, []corev1.PersistentVolumeClaim{claim})

		expect.Equal(t, name, outdated, tc.wantOutdated)
	}
}
