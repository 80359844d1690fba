// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package httpserver

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"net/http"
	"testing"
	"time"

	"github.com/go-logr/logr"
)

func TestLimitsAreThoseOfTheAPIServer(t *testing.T) {
	s := New(nil, logr.Discard())
	if s.ReadHeaderTimeout != 32*time.Second || s.IdleTimeout != 90*time.Second || s.MaxHeaderBytes != 1<<20 || s.WriteTimeout != 0 {
		t.Errorf("got %+v", s)
	}
	if got := TLSConfig(nil).MinVersion; got != tls.VersionTLS12 {
		t.Errorf("the least version is %s", tls.VersionName(got))
	}
}

func TestListenerIsClosedIfTLSCannotStart(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	err = Run{Server: &http.Server{}, Listener: l, UseTLSConfig: true, Requests: ctx}.Serve(ctx)
	closeErr := l.Close()
	if err == nil || !errors.Is(closeErr, net.ErrClosed) {
		t.Errorf("Serve returned %v, and a later Close %v", err, closeErr)
	}
}
