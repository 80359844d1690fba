// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package credentials

import (
	"errors"
	"net/http"
	"os"
	"strings"

	"k8s.io/client-go/rest"
)

// Check returns an error if config and c both have credentials, and these differ. It sees only
// the token, password and certificate that client-go has put into c, and only if each transport
// around them has the method WrappedRoundTripper.
func Check(config *rest.Config, c *http.Client) error {
	if c == nil || !differ(config, c.Transport) {
		return nil
	}
	return errors.New("the config and HTTPClient have different credentials, and only those of HTTPClient would be sent: " +
		"leave HTTPClient nil to use the config's, or pass rest.AnonymousClientConfig(config) to use those of HTTPClient")
}

// DeferTo returns a config that passes Check with c. That is config itself, or else a copy without
// its credentials. It serves callers whose user has chosen c, but cannot choose the config.
func DeferTo(c *http.Client, config *rest.Config) *rest.Config {
	if Check(config, c) == nil {
		return config
	}

	copied := rest.CopyConfig(config)
	copied.BearerToken, copied.BearerTokenFile, copied.Username, copied.Password = "", "", "", ""
	copied.CertData, copied.CertFile, copied.KeyData, copied.KeyFile = nil, "", nil, ""
	return copied
}

func differ(config *rest.Config, rt http.RoundTripper) bool {
	wanted, held := headerOfConfig(config), headerOfTransport(rt)
	getCertificate := certificateSourceOf(rt)
	if !held.isSet() && getCertificate == nil {
		return false // a transport of the program's own may add the right credentials
	}
	if wanted.isSet() && !wanted.matches(held) {
		return true
	}

	// Compare subjects, because a certificate is renewed from time to time.
	subject, hasCertificate := subjectOfConfig(config)
	switch {
	case !hasCertificate:
		return false
	case getCertificate == nil:
		return !wanted.isSet() // otherwise the headers match, and a wrapper may hide the certificate
	default:
		heldSubject, isKnown := getCertificate.subject()
		return isKnown && heldSubject != subject
	}
}

// A header holds what client-go makes the Authorization header from.
type header struct{ token, tokenFile, username, password string }

func headerOfConfig(config *rest.Config) header {
	return header{token: config.BearerToken, tokenFile: config.BearerTokenFile, username: config.Username, password: config.Password}
}

func (h header) isSet() bool { return h.token != "" || h.tokenFile != "" || h.username != "" }

func (h header) matches(other header) bool {
	switch {
	case h.username != "" || other.username != "":
		return h == other
	case h.tokenFile != "" && h.tokenFile == other.tokenFile:
		return true // the token in the file rotates
	case h.token != "" && h.token == other.token && (h.tokenFile == "" || other.tokenFile == ""):
		return true // one of them is a copy from before a rotation
	default:
		return h.currentToken() == other.currentToken()
	}
}

// currentToken returns the token that client-go would send, for which a readable file wins.
func (h header) currentToken() string {
	if text, err := os.ReadFile(h.tokenFile); err == nil {
		return strings.TrimSpace(string(text))
	}
	return h.token
}
