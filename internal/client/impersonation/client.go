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
// config has no impersonation, if c already has the same one, or if c is nil.
//
// It fails if c already impersonates another identity, because choosing either could grant more
// than the program has intended. It can tell only if each transport around client-go's has the
// method WrappedRoundTripper. Otherwise config wins.
func Client(config *rest.Config, c *http.Client) (*http.Client, error) {
	wanted := transport.ImpersonationConfig(config.Impersonate)
	isSet := wanted.UserName != "" || wanted.UID != "" || len(wanted.Groups) > 0 || len(wanted.Extra) > 0
	if !isSet || c == nil {
		return c, nil
	}

	switch held, asked := identityOf(c.Transport), describe(wanted); held {
	case "":
		wrapped := *c
		wrapped.Transport = transport.NewImpersonatingRoundTripper(wanted, watchhttp.TransportOf{Client: c})
		return &wrapped, nil
	case asked:
		// The outermost impersonation wins, so a second one would override any that the program
		// wraps around c's transport later.
		return c, nil
	default:
		return nil, fmt.Errorf("the config impersonates %s, but HTTPClient impersonates %s: "+
			"leave HTTPClient nil, or clear Impersonate in the config", asked, held)
	}
}

// identityOf describes whom client-go's wrapper in rt impersonates, or returns "" if it finds none.
// The wrapper has no method for that, so this reads its field.
func identityOf(rt http.RoundTripper) string {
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
			return describe(field)
		}
	}
	return ""
}

// describe prints a transport.ImpersonationConfig, or a reflect.Value that holds one. The value of
// an unexported field can be printed, but not extracted.
func describe(identity any) string { return fmt.Sprintf("%+v", identity) }
