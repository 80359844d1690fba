// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package httpserver

import (
	stdlog "log"
	"strings"

	"github.com/go-logr/logr"
)

// errorLog passes the messages of net/http to a logger. They would otherwise be plain text on standard error.
type errorLog struct{ log logr.Logger }

func newErrorLog(log logr.Logger) *stdlog.Logger { return stdlog.New(errorLog{log}, "", 0) }

func (e errorLog) Write(text []byte) (int, error) {
	message, stack, _ := strings.Cut(strings.TrimSpace(string(text)), "\n")
	switch {
	case stack != "":
		e.log.Error(nil, message, "stack", stack)
	case isStrayConnection(message):
		e.log.V(1).Info(message)
	default:
		e.log.Info(message)
	}
	return len(text), nil
}

// isStrayConnection reports whether a message is about a failed handshake such as port scans and TCP probes cause. It is false
// if the client has sent an alert, as one does that does not trust the certificate.
func isStrayConnection(message string) bool {
	return strings.Contains(message, "TLS handshake error") && !strings.Contains(message, "remote error")
}
