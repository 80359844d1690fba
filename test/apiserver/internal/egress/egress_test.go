// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package egress

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"testing"

	listers "k8s.io/client-go/listers/core/v1"
	"k8s.io/client-go/tools/cache"
)

// After helm install, the operator's pod looks ready, but its webhooks cannot be reached. The error
// must first say why, and what to do instead.
func TestErrorBeginsWithHowToRunTheOperator(t *testing.T) {
	const wantBeginning = "no container runs in the simulated cluster, so start your operator with make run."
	const proxy = "127.0.0.1:3128"
	t.Setenv("HTTPS_PROXY", proxy)

	// With this dialer, the test opens no connection even if the guard lets one through.
	original := Dial
	t.Cleanup(func() { Dial = original })
	Dial = func(context.Context, string, string) (net.Conn, error) {
		return nil, errors.New("the guard has allowed it")
	}
	dial := Guard(listers.NewServiceLister(cache.NewIndexer(cache.MetaNamespaceKeyFunc, nil)))

	tests := []struct{ name, address, wantDetail string }{
		{name: "Service", address: "hooks.system.svc:443", wantDetail: "the embedded API server does not connect to hooks.system.svc:443"},
		{name: "proxy", address: proxy, wantDetail: "the embedded API server does not send requests for Services, pods and nodes to the proxy"},
	}
	for _, test := range tests {
		_, err := dial(t.Context(), "tcp", test.address)

		got := fmt.Sprint(err)
		if !strings.HasPrefix(got, wantBeginning) || !strings.Contains(got, test.wantDetail) {
			t.Errorf("%s: got the error %q, want it to begin with %q and contain %q", test.name, got, wantBeginning, test.wantDetail)
		}
	}
}
