// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package running

import (
	"errors"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/internal/expect"
)

// What a reconciler does to another object must not end up in the status of its own.
func TestForFindsOnlyTheObjectOfStatus(t *testing.T) {
	web := metav1.ObjectMeta{Name: "web"}
	r := New(nil, &corev1.Pod{ObjectMeta: web}, nil)
	ctx := r.Into(t.Context())

	for name, tc := range map[string]struct {
		obj  client.Object
		want bool
	}{
		"a copy":       {&corev1.Pod{ObjectMeta: web}, true},
		"another name": {&corev1.Pod{ObjectMeta: metav1.ObjectMeta{Name: "db"}}, false},
		"another UID":  {&corev1.Pod{ObjectMeta: metav1.ObjectMeta{Name: "web", UID: "new"}}, false},
		"another kind": {&corev1.Service{ObjectMeta: web}, false},
		"nil":          {(*corev1.Pod)(nil), false},
	} {
		expect.Equal(t, "found for "+name, For(ctx, tc.obj) == r, tc.want)
	}
}

// Several calls may ask for a follow-up, and a later one must not postpone or hide an earlier one.
func TestFollowUpHasTheShortestPollAndTheFirstWait(t *testing.T) {
	var r Reconcile
	first := errors.New("first")
	r.NoteWait(first)
	r.NoteWait(errors.New("second"))
	for _, limit := range []time.Duration{time.Minute, time.Second, time.Hour} {
		r.PollWithin(limit)
	}

	poll, wait := r.FollowUp()

	expect.Equal(t, "poll", poll, time.Second)
	expect.ErrorIs(t, "wait", wait, first)
}
