// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package httpserver

import (
	stdlog "log"
	"strings"

	"github.com/go-logr/logr"

	"github.com/wherry-dev/wherry/internal/testcontract"
)

// errorLog is an io.Writer that forwards net/http's messages to a logger. They would otherwise go
// to standard error as plain text.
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

// isStrayConnection reports whether message describes a failed TLS handshake of the sort that port
// scans and TCP probes cause. Deliberate rejections don't count: either the server rejected the
// client's certificate, or the client sent a TLS alert (a "remote error"), for example because it
// doesn't trust the server's.
func isStrayConnection(message string) bool {
	isRejection := strings.Contains(message, "remote error") || strings.Contains(message, "failed to verify certificate")
	return strings.Contains(message, "TLS handshake error") && !isRejection
}
