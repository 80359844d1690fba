// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package impersonation

import (
	"fmt"
	"net/http"
	"reflect"

	utilnet "k8s.io/apimachinery/pkg/util/net"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/transport"

	"github.com/wherry-dev/wherry/internal/watchhttp"
)

// Client returns an HTTP client like c that impersonates as config says. It returns c itself if
// config has no impersonation, or if c is nil.
//
// It fails if c already impersonates another user, because choosing either could grant more than
// the program has intended.
func Client(config *rest.Config, c *http.Client) (*http.Client, error) {
	wanted := transport.ImpersonationConfig(config.Impersonate)
	isSet := wanted.UserName != "" || wanted.UID != "" || len(wanted.Groups) > 0 || len(wanted.Extra) > 0
	if !isSet || c == nil {
		return c, nil
	}
	if user := userOf(c.Transport); user != "" && user != wanted.UserName {
		return nil, fmt.Errorf("the config impersonates %q, but HTTPClient impersonates %q: "+
			"leave HTTPClient nil, or clear Impersonate in the config", wanted.UserName, user)
	}

	// If c impersonates too, its transport sees these headers, and does not add them again.
	wrapped := *c
	wrapped.Transport = transport.NewImpersonatingRoundTripper(wanted, watchhttp.TransportOf{Client: c})
	return &wrapped, nil
}

// userOf returns the user that client-go's wrapper in rt impersonates, or "" if it finds none. The
// wrapper has no method for that, so this reads its field.
func userOf(rt http.RoundTripper) string {
	impersonating := reflect.TypeOf(transport.NewImpersonatingRoundTripper(transport.ImpersonationConfig{}, nil))
	for reflect.TypeOf(rt) != impersonating {
		wrapper, ok := rt.(utilnet.RoundTripperWrapper)
		if !ok {
			return ""
		}
		rt = wrapper.WrappedRoundTripper()
	}

	for _, field := range reflect.ValueOf(rt).Elem().Fields() {
		if field.Type() == reflect.TypeFor[transport.ImpersonationConfig]() {
			return field.FieldByName("UserName").String()
		}
	}
	return ""
}
