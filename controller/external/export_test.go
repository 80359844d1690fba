// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package external

import (
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/reconcile"
)

// WithoutManager returns what SetupWithManager would run, so that a test can call each reconcile.
func (r *Reconciler[O, R]) WithoutManager(c client.Client) (reconcile.Reconciler, error) {
	return reconcile.AsReconciler(c, &kindReconciler[O, R]{Reconciler: *r, client: c}), r.check()
}

var (
	DidNothing = didNothing
	PauseAfter = pauseAfter
)
