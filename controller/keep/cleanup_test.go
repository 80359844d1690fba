// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep_test

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/controller/reconcile"
)

func TestWaitingCleanUpIsCalledAgain(t *testing.T) {
	for asked, want := range map[time.Duration]time.Duration{0: 10 * time.Second, time.Second: time.Second, time.Hour: time.Hour} {
		c, site := newSite()
		sync := func(ctx context.Context, site *Site) (reconcile.Result, error) {
			_, err := keep.Finalizer(ctx, c, site, "example.com/a", func() error { return keep.Waiting("Busy", "not gone yet") })
			return reconcile.Result{RequeueAfter: asked}, err
		}
		_, err := keep.Status(t.Context(), c, site, sync)
		must(t, err)
		must(t, c.Delete(t.Context(), site))
		must(t, c.Get(t.Context(), client.ObjectKeyFromObject(site), site))
		result, err := keep.Status(t.Context(), c, site, sync)
		if err != nil || result.RequeueAfter != want {
			t.Errorf("with RequeueAfter %s: got %v, %v; want %s", asked, result, err, want)
		}
	}
}

func ExampleStateOf() {
	fmt.Println(keep.StateOf(keep.Waiting("SecretMissing", "Secret %s does not exist", "login")))
	// Output: Reconciling SecretMissing Secret login does not exist
}
