// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package fault

import (
	"context"
	"fmt"
	"net/http"
	"sync/atomic"
	"testing"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/client"
)

// On a busy machine, the controllers can seem idle and make their call while the objects are judged. Check runs at that moment.
func TestFaultWhileTheObjectsAreJudged(t *testing.T) {
	t.Parallel()
	var starting atomic.Pointer[ctrl.Manager]
	disks := &cloud{}
	create := func(context.Context) (int, error) { return disks.handle(http.MethodPost, "one", ""), nil }
	s := scenarioOf(func(mgr ctrl.Manager) error {
		starting.Store(&mgr)
		return forApps(mgr, func(context.Context, client.Client, *App) error { return nil })
	})
	s.Reset = disks.reset
	s.Check = func(ctx context.Context, _ client.Client) error {
		if mgr := starting.Swap(nil); mgr != nil {
			_, err := Call(ctx, *mgr, "create", create)
			if err != nil {
				_, err = Call(ctx, *mgr, "create", create)
			}
			return err
		}
		if disks.created != 1 {
			return fmt.Errorf("%d disks were created", disks.created)
		}
		return nil
	}
	wantInOrder(t, firstFinding(t, s, "late arrival of create #1 of step 1"), "2 disks were created", "create #1: <== it arrives now")
}
