// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package container

import (
	"testing"

	"github.com/wherry-dev/wherry/internal/expect"
)

// Only a word that names the mounted directory, or a file in it, gets the local directory.
func TestReplaceDirectory(t *testing.T) {
	for _, tc := range []struct{ name, word, want string }{
		{name: "flag", word: "--cert-dir=/certs", want: "--cert-dir=/local"},
		{name: "value after a flag", word: "/certs", want: "/local"},
		{name: "file in a variable", word: "KEY=/certs/tls.key", want: "KEY=/local/tls.key"},
		{name: "longer name", word: "--dir=/certs2", want: "--dir=/certs2"},
		{name: "URL", word: "--url=http://127.0.0.1/certs", want: "--url=http://127.0.0.1/certs"},
	} {
		got := replaceDirectory([]string{tc.word}, "/certs/", "/local")

		expect.Equal(t, tc.name, got[0], tc.want)
	}
}
