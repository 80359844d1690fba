// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package history

import (
	"testing"

	"github.com/go-logr/logr"
	"github.com/prometheus/client_golang/prometheus"
)

// ForgetAuthors is called for each new server of package servertest. Unlike real servers, they all use the same UIDs.
func ForgetAuthors() { versions.Clear() }

func TestNewControllerKeepsAuthors(t *testing.T) {
	ForgetAuthors()
	claimVersion("a change", claim{controller: "first", sent: clock.Add(1), part: mainPart})
	New[string]("second", logr.Discard(), prometheus.NewCounter(prometheus.CounterOpts{Name: "loops"}))
	if got := authorOf("a change").controller; got != "first" {
		t.Errorf("the author is %q, want first", got)
	}
}
