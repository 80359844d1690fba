// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package patterns

import (
	"testing"
	"time"
)

// A restored Restart does nothing more, even if the backup tool has restored its status too.
func TestRestoredRestartDoesNotRunAgain(t *testing.T) {
	for phase, wantPhase := range map[string]string{
		"":          "Failed",
		"Preparing": "Failed",
		"Planning":  "Failed",
		"Deleting":  "Failed",
		"Starting":  "Failed",
		"Succeeded": "Succeeded",
	} {
		t.Run("phase "+phase, func(t *testing.T) {
			restart := restartIn(phase, time.Minute)
			restart.Annotations = map[string]string{startedAnnotation: "the UID before the restore"}
			w := newWorld(t, restart, pair(), member("p"), member("q"))

			_, err := (&RestartReconciler{w, atNoon}).Reconcile(t.Context(), request)

			must(t, w.Get(t.Context(), request.NamespacedName, restart))
			wantEqual(t, "the phase", restart.Status.Phase, wantPhase)
			wantEqual(t, "there is an error", err != nil, wantPhase == "Failed")
			wantEqual(t, "the writes", w.writes, nil)
		})
	}
}

// kubectl replace removes the annotation and keeps the status. Unless the annotation comes back, a
// later restore runs the workflow again.
func TestRestartIsAnnotatedInEveryPhase(t *testing.T) {
	for _, phase := range []string{"", "Preparing", "Starting", "Succeeded"} {
		t.Run("phase "+phase, func(t *testing.T) {
			restart := restartIn(phase, time.Minute)
			w := newWorld(t, restart, pair(), member("p"), member("q"))

			_, err := (&RestartReconciler{w, atNoon}).Reconcile(t.Context(), request)

			must(t, err)
			must(t, w.Get(t.Context(), request.NamespacedName, restart))
			wantEqual(t, "the annotation", restart.Annotations[startedAnnotation], string(restart.UID))
		})
	}
}
