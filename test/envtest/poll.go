// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package envtest

import (
	"context"
	"time"

	"github.com/wherry-dev/wherry/test/internal/deadline"
)

// poll calls try until it returns nil or ctx ends, or the test's time is used up. Then it returns
// the last error that was not caused by that.
func poll(ctx context.Context, interval time.Duration, try func() error) error {
	ctx, cancel := context.WithTimeout(ctx, deadline.Limit(deadline.Never))
	defer cancel()
	tick := time.NewTicker(interval)
	defer tick.Stop()
	var last error
	for {
		err := try()
		switch {
		case err == nil:
			return nil
		case ctx.Err() == nil:
			last = err
		case last == nil:
			return deadline.Explain(err)
		default:
			return deadline.Explain(last)
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
			return deadline.Explain(last)
		}
	}
}

// pollServer is poll for checks that the end of ctx must not cut off: a limit can be shorter than one request. Each check has
// requestTimeout.
func pollServer(ctx context.Context, interval time.Duration, check func(context.Context) error) error {
	return poll(ctx, interval, func() error {
		ctx, cancel := deadline.WithGrace(context.WithoutCancel(ctx), requestTimeout)
		defer cancel()
		return check(ctx)
	})
}
