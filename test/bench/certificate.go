// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"errors"
	"os"
	"path/filepath"
	"time"

	"github.com/wherry-dev/wherry/internal/pki"
)

// writeCertificate writes tls.crt and tls.key into dir for the projects' metrics servers. Otherwise
// each library would generate a certificate at every start, which would favour Wherry because
// controller-runtime's RSA keys take much longer to generate.
func writeCertificate(dir string) error {
	validity := pki.Validity{Now: time.Now(), Lifetime: pki.ProcessLifetime}
	pair, err := pki.NewServer("localhost", []string{"127.0.0.1"}, validity, nil)
	if err != nil {
		return err
	}

	key, err := pki.KeyPEM(pair.Key)
	if err != nil {
		return err
	}
	return errors.Join(
		os.WriteFile(filepath.Join(dir, "tls.crt"), pki.CertificatePEM(pair.Certificate), 0o600),
		os.WriteFile(filepath.Join(dir, "tls.key"), key, 0o600),
	)
}
