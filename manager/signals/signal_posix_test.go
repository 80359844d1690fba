// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

//go:build !windows

package signals

import (
	"os"
	"os/signal"
	"syscall"
	"testing"
	"time"
)

// The test sends real signals to its own process.
func TestBothSignalsCancelTheContext(t *testing.T) {
	// A handler exits the process at its second signal, so none may be left from an earlier call.
	removeHandlers := func() { signal.Reset(syscall.SIGINT, syscall.SIGTERM) }
	defer removeHandlers()

	for _, sig := range []syscall.Signal{syscall.SIGINT, syscall.SIGTERM} {
		t.Run(sig.String(), func(t *testing.T) {
			removeHandlers()
			handlerInstalled.Store(false) // allows another call of SetupSignalHandler
			ctx := SetupSignalHandler()

			if err := syscall.Kill(os.Getpid(), sig); err != nil {
				t.Fatalf("sending the signal: %v", err)
			}

			select {
			case <-ctx.Done():
			case <-time.After(time.Minute):
				t.Error("the context was not cancelled within a minute of the signal")
			}
		})
	}
}
