// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package httpserver

import (
	"context"
	"crypto/tls"
	"net"
	"net/http"
	"testing"
	"time"

	"github.com/go-logr/logr"

	"github.com/wherry-dev/wherry/internal/expect"
)

// Our servers limit slow and oversized requests as kube-apiserver does. There is no write timeout,
// because a response such as a CPU profile can take any time.
func TestLimitsAreThoseOfTheAPIServer(t *testing.T) {
	server := New(nil, logr.Discard())

	expect.Equal(t, "ReadHeaderTimeout", server.ReadHeaderTimeout, 32*time.Second)
	expect.Equal(t, "MaxHeaderBytes", server.MaxHeaderBytes, 1<<20)
	expect.Equal(t, "WriteTimeout", server.WriteTimeout, 0)
	expect.Equal(t, "minimum TLS version", tls.VersionName(TLSConfig(nil).MinVersion), "TLS 1.2")
}

// If both sides closed an idle connection at the same time, a request could be sent on a closing
// one. So Go's clients must give up first, but a client that never does is still disconnected.
func TestIdleConnectionOutlastsThatOfGoClients(t *testing.T) {
	ofClients := http.DefaultTransport.(*http.Transport).IdleConnTimeout

	expect.Equal(t, "IdleTimeout", New(nil, logr.Discard()).IdleTimeout, ofClients+30*time.Second)
}

func TestListenerIsClosedIfTLSCannotStart(t *testing.T) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	withoutCertificate := &http.Server{}
	run := Run{Server: withoutCertificate, Listener: listener, UseTLSConfig: true, Requests: ctx}

	err = run.Serve(ctx)

	if err == nil {
		t.Error("Serve succeeded without a certificate, want an error")
	}
	expect.ErrorIs(t, "closing the listener again", listener.Close(), net.ErrClosed)
}
