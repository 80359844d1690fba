// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package rehearsal

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"github.com/wherry-dev/wherry/test/internal/deadline"
)

// restarts is the state of the goroutine that starts the operator again after its scheme has lacked a type.
type restarts struct {
	cancel  context.CancelFunc // nil before the operator first runs
	running sync.WaitGroup
	away    sync.RWMutex // locked during a restart
}

// runOperator starts the operator and waits until it is ready. As long as it lacks a type, it is replaced by one that has it.
func (r *Rehearsal) runOperator(ctx context.Context) error {
	for {
		if r.operator != nil {
			_ = r.operator.stop() // it may be about to fail for the type
			if err := r.noteTypes(ctx); err != nil {
				return err
			}
			if err := r.build(ctx); err != nil {
				return err
			}
		}
		if err := r.startOperator(ctx); err != nil {
			return err
		}
		waiting, cancel := context.WithCancel(ctx)
		forget := context.AfterFunc(r.log.incomplete, cancel)
		err := r.waitForOperator(waiting)
		forget()
		cancel()
		if r.log.incomplete.Err() == nil {
			return err
		}
	}
}

// superviseOperator does the same for types that only a reconcile uses, until StopOperator.
func (r *Rehearsal) superviseOperator() {
	ctx, cancel := deadline.WithGrace(r.healthy, deadline.Never)
	r.restarts.cancel = cancel
	r.restarts.running.Go(func() {
		for ctx.Err() == nil {
			select {
			case <-ctx.Done():
			case <-r.log.incomplete.Done():
				r.restarts.away.Lock()
				_, _ = fmt.Fprintln(r.options.Log, "Restarting the operator with a type that its scheme lacks. Its webhooks are away meanwhile: repeat a write that fails.")
				if err := r.runOperator(ctx); err != nil && ctx.Err() == nil {
					r.fail(err)
				}
				r.restarts.away.Unlock()
			}
		}
	})
}

// WithOperator calls f while the operator is not being restarted, so that its webhooks answer. f must not call it again.
func (r *Rehearsal) WithOperator(f func() error) error {
	r.restarts.away.RLock()
	defer r.restarts.away.RUnlock()
	return f()
}

// RestartOperator stops the operator if it runs, and returns when a new process is ready.
func (r *Rehearsal) RestartOperator(ctx context.Context) error {
	err := r.StopOperator()
	if err != nil {
		return err
	}
	if len(addedGroups(r.options.Dir)) > len(r.executable.added) {
		err = r.build(ctx)
		if err != nil {
			return err
		}
	}
	err = r.runOperator(ctx)
	if err != nil {
		return err
	}
	r.superviseOperator()
	return nil
}

// StopOperator returns when the operator has exited. The cluster keeps running.
func (r *Rehearsal) StopOperator() error {
	if r.restarts.cancel != nil {
		// A restart is finished first: the next process may show more.
		_ = r.WithOperator(func() error { r.restarts.cancel(); return nil })
		r.restarts.running.Wait()
	}
	if r.operator == nil {
		return nil
	}
	ctx, cancel := deadline.WithGrace(context.Background(), 2*timeout)
	defer cancel()
	err := r.operator.stop()
	r.operator = nil
	return errors.Join(err, r.noteTypes(ctx))
}
