// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package webhook

import (
	"strings"
	"testing"

	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/internal/testbuild"
)

// In a build for operatortest, a server listens on loopback with the test's certificate, unless the
// operator has disabled it.
func TestTestBuildListensOnLoopback(t *testing.T) {
	for _, entry := range (testbuild.Settings{CertDir: "test", WebhookPort: 6003}).Environment() {
		name, value, _ := strings.Cut(entry, "=")
		t.Setenv(name, value)
	}
	enabled := Options{Port: 9443, CertDir: "volume", CertName: "own.pem"}
	disabled := Options{Port: -1}

	enabled.adaptToTest()
	disabled.adaptToTest()

	expect.Equal(t, "address", enabled.address(), "127.0.0.1:6003")
	expect.Equal(t, "certificate", enabled.CertDir+"/"+enabled.CertName, "test/tls.crt")
	expect.Equal(t, "port of the disabled server", disabled.Port, -1)
}
