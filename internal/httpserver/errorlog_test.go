// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package httpserver

import (
	"testing"

	"github.com/go-logr/logr/funcr"
)

func TestErrorLog(t *testing.T) {
	for text, want := range map[string]string{
		"http: TLS handshake error from a: EOF":                                `{"logger":"","level":1,"msg":"http: TLS handshake error from a: EOF"}`,
		"http: TLS handshake error from a: remote error: tls: bad certificate": `{"logger":"","level":0,"msg":"http: TLS handshake error from a: remote error: tls: bad certificate"}`,
		"http: panic serving a: boom\ngoroutine 1\nmain.go":                    `{"logger":"","msg":"http: panic serving a: boom","error":null,"stack":"goroutine 1\nmain.go"}`,

		"http: Accept error": `{"logger":"","level":0,"msg":"http: Accept error"}`,
	} {
		var got string
		New(nil, funcr.NewJSON(func(line string) { got += line }, funcr.Options{Verbosity: 1})).ErrorLog.Print(text)
		if got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}
