// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package certs

import (
	"strings"
	"testing"

	"github.com/go-logr/logr"
	"github.com/go-logr/logr/funcr"

	"github.com/wherry-dev/wherry/internal/expect"
)

// At high verbosity, client-go logs the bodies of requests and responses. The keeper must suppress
// that for the Secret, which has the private key, but not for the webhook configuration.
func TestPrivateKeyIsNotLoggedAtAnyLevel(t *testing.T) {
	withFixture(t, func(t *testing.T, f *fixture) {
		for _, step := range []string{"first replica creates the Secret", "second replica reads it"} {
			var logged strings.Builder
			logger := funcr.New(func(_, line string) { logged.WriteString(line) }, funcr.Options{Verbosity: 100})
			replica, err := newKeeper(f.server.Config(), baseOptions)
			requireNoError(t, err)

			err = replica.prepare(logr.NewContext(t.Context(), logger))

			requireNoError(t, err)
			expect.Equal(t, step+": the key is logged", strings.Contains(logged.String(), "tls.key"), false)
			expect.Contains(t, step+": log of other bodies", logged.String(), "caBundle")
		}
	})
}
