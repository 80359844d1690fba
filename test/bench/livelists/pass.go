// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"errors"
	"sync"
	"time"
)

// A pass times how long an operator takes to reconcile every owner.
type pass struct {
	began time.Time
	stop  context.CancelCauseFunc

	mu   sync.Mutex
	done map[string]bool
	took time.Duration // zero until all owners are done
}

// beginPass starts the clock. The context ends with the pass, or at its first error.
func beginPass(ctx context.Context) (context.Context, *pass) {
	ctx, stop := context.WithCancelCause(ctx)
	return ctx, &pass{began: time.Now(), stop: stop, done: map[string]bool{}}
}

// record notes the outcome of an owner's reconcile, and returns it.
func (p *pass) record(owner string, err error) error {
	if err != nil {
		p.stop(err)
		return err
	}

	p.mu.Lock()
	defer p.mu.Unlock()
	p.done[owner] = true
	if len(p.done) == owners && p.took == 0 {
		p.took = time.Since(p.began)
		p.stop(nil)
	}
	return nil
}

// result returns the time of the pass, once its manager has stopped with managerErr.
func (p *pass) result(ctx context.Context, managerErr error) (time.Duration, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.took == 0 { // the manager stopped before all owners were done
		return 0, errors.Join(managerErr, context.Cause(ctx))
	}
	return p.took, managerErr
}
