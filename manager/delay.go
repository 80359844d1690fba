// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package manager

import (
	"context"
	"time"

	"github.com/go-logr/logr"
)

// withShutdownDelay lets the manager keep running for a while after it is asked to stop. signal is
// the context that ends with that request, and the returned context ends delay later. Calling stop
// cancels the returned context immediately and waits for the timer goroutine to exit.
//
// If there is no delay or signal has already ended, the result is signal itself, and stop is a
// no-op.
func withShutdownDelay(signal context.Context, delay time.Duration, log logr.Logger) (ctx context.Context, stop func()) {
	if delay <= 0 || signal.Err() != nil {
		return signal, func() {}
	}

	ctx, cancel := context.WithCancel(context.WithoutCancel(signal))
	done := make(chan struct{})
	go func() {
		defer close(done)
		defer cancel()

		select {
		case <-signal.Done():
		case <-ctx.Done():
			return
		}

		log.Info("Received the stop signal, will shut down after the delay", "shutdownDelay", delay.String())
		select {
		case <-time.After(delay):
		case <-ctx.Done():
		}
	}()

	return ctx, func() {
		cancel()
		<-done
	}
}
