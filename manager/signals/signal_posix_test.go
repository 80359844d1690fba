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

func TestBothSignalsCancelTheContext(t *testing.T) {
	defer signal.Reset(syscall.SIGINT, syscall.SIGTERM)
	for _, s := range []syscall.Signal{syscall.SIGINT, syscall.SIGTERM} {
		signal.Reset(syscall.SIGINT, syscall.SIGTERM) // an earlier handler would end the process at its second signal
		handlerInstalled.Store(false)
		ctx := SetupSignalHandler()
		err := syscall.Kill(os.Getpid(), s)
		if err != nil {
			t.Fatal(err)
		}
		select {
		case <-ctx.Done():
		case <-time.After(time.Minute):
			t.Errorf("%s was ignored", s)
		}
	}
}
