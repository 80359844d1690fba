// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package httpserver

import "crypto/tls"

// TLSConfig returns the default configuration, changed by a user's options. It offers HTTP/2 only if one of them does.
//
// Complete and serve this very value, not a copy: an option can keep the pointer, and clone it in GetConfigForClient.
func TLSConfig(options []func(*tls.Config)) *tls.Config {
	config := &tls.Config{MinVersion: tls.VersionTLS12, NextProtos: []string{"http/1.1"}}
	for _, change := range options {
		change(config)
	}
	return config
}

// HasCertificate reports whether config has a certificate for every client. GetConfigForClient does not count, because it can
// return nil or a clone of config.
func HasCertificate(config *tls.Config) bool {
	return config.GetCertificate != nil || len(config.Certificates) > 0
}
