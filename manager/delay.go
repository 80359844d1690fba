// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package manager

import (
	"context"
	"time"

	"github.com/go-logr/logr"
)

// withShutdownDelay returns a context that ends some time after signal. stop ends it at once, and waits for its goroutine.
func withShutdownDelay(signal context.Context, delay time.Duration, log logr.Logger) (ctx context.Context, stop func()) {
	if delay <= 0 || signal.Err() != nil {
		return signal, func() {}
	}
	ctx, cancel := context.WithCancel(context.WithoutCancel(signal))
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		defer cancel()
		select {
		case <-signal.Done():
		case <-ctx.Done():
			return
		}
		log.Info("Got the stop signal, will stop after the delay", "shutdownDelay", delay.String())
		select {
		case <-time.After(delay):
		case <-ctx.Done():
		}
	}()
	return ctx, func() {
		cancel()
		<-ended
	}
}
