// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package webhook

import (
	"path/filepath"

	"github.com/wherry-dev/wherry/internal/testbuild"
)

// adaptToTest overrides the options so that the server listens where package operatortest expects,
// and uses a certificate that the test's API server trusts. See package testbuild.
func (o *Options) adaptToTest() {
	if o.disabled() {
		return
	}

	settings := testbuild.Read()
	o.Host, o.Port = testbuild.Host, settings.WebhookPort
	if settings.CertDir == "" {
		return
	}

	settings.NoteOwnCertificate(filepath.Join(o.CertDir, o.CertName), filepath.Join(o.CertDir, o.KeyName))
	o.CertDir, o.CertName, o.KeyName = settings.CertDir, "tls.crt", "tls.key"
	o.ClientCAName = "" // the test's API server has no client certificate
}
