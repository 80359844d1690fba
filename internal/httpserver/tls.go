// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package httpserver

import "crypto/tls"

// TLSConfig returns the default TLS configuration with the user's options applied. HTTP/2 is off
// unless an option enables it.
//
// The caller must complete and use the returned config itself rather than a copy, because an option
// may have retained the pointer in order to clone the final configuration in GetConfigForClient.
func TLSConfig(options []func(*tls.Config)) *tls.Config {
	config := &tls.Config{MinVersion: tls.VersionTLS12, NextProtos: []string{"http/1.1"}}
	for _, option := range options {
		option(config)
	}
	return config
}

// HasCertificate reports whether config can supply a certificate to every client.
// GetConfigForClient does not count, because it can return nil or a clone of config.
func HasCertificate(config *tls.Config) bool {
	return config.GetCertificate != nil || len(config.Certificates) > 0
}
