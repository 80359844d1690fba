// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package httpserver

import (
	stdlog "log"
	"strings"

	"github.com/go-logr/logr"

	"github.com/wherry-dev/wherry/internal/testcontract"
)

// errorLog is an io.Writer that forwards the messages of net/http to a logger. By default, net/http
// prints them as plain text on standard error.
type errorLog struct{ log logr.Logger }

func newErrorLog(log logr.Logger) *stdlog.Logger { return stdlog.New(errorLog{log}, "", 0) }

func (e errorLog) Write(text []byte) (int, error) {
	message, stack, _ := strings.Cut(strings.TrimSpace(string(text)), "\n")
	switch {
	case stack != "": // net/http logs a panic with its stack trace on the following lines
		e.log.Error(nil, message, testcontract.StackKey, stack)
	case isStrayConnection(message):
		e.log.V(1).Info(message)
	default:
		e.log.Info(message)
	}
	return len(text), nil
}

// isStrayConnection reports whether message is about the kind of failed TLS handshake that port
// scans and TCP probes cause. A "remote error" does not count. It means that the client sent a TLS
// alert, for example because it does not trust the certificate. Nor does a client's certificate
// that the server rejects.
func isStrayConnection(message string) bool {
	isRejection := strings.Contains(message, "remote error") || strings.Contains(message, "failed to verify certificate")
	return strings.Contains(message, "TLS handshake error") && !isRejection
}
