// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package httpserver

import (
	"testing"

	"github.com/go-logr/logr/funcr"

	"github.com/wherry-dev/wherry/internal/expect"
)

// The messages of net/http go to the server's logger, at a level that suits their importance.
func TestErrorLog(t *testing.T) {
	tests := map[string]struct{ message, wantJSON string }{
		"an aborted handshake, as from a TCP probe, is a debug message": {
			message:  "http: TLS handshake error from a: EOF",
			wantJSON: `{"logger":"","level":1,"msg":"http: TLS handshake error from a: EOF"}`,
		},
		"a rejected certificate is visible by default": {
			message: "http: TLS handshake error from a: remote error: tls: bad certificate",
			wantJSON: `{"logger":"","level":0,` +
				`"msg":"http: TLS handshake error from a: remote error: tls: bad certificate"}`,
		},
		"a client certificate that the server rejects is visible by default": {
			message:  "http: TLS handshake error from a: tls: failed to verify certificate: x509",
			wantJSON: `{"logger":"","level":0,"msg":"http: TLS handshake error from a: tls: failed to verify certificate: x509"}`,
		},
		"a client without a certificate, such as a probe, is a debug message": {
			message:  "http: TLS handshake error from a: tls: client didn't provide a certificate",
			wantJSON: `{"logger":"","level":1,"msg":"http: TLS handshake error from a: tls: client didn't provide a certificate"}`,
		},
		"a panic is an error with its stack in a field": {
			message:  "http: panic serving a: boom\ngoroutine 1\nmain.go",
			wantJSON: `{"logger":"","msg":"http: panic serving a: boom","error":null,"stack":"goroutine 1\nmain.go"}`,
		},
		"any other message is visible by default": {
			message:  "http: Accept error",
			wantJSON: `{"logger":"","level":0,"msg":"http: Accept error"}`,
		},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			var logOutput string
			logger := funcr.NewJSON(func(line string) { logOutput += line }, funcr.Options{Verbosity: 1})
			server := New(nil, logger)

			server.ErrorLog.Print(tc.message)

			expect.Equal(t, "log", logOutput, tc.wantJSON)
		})
	}
}
