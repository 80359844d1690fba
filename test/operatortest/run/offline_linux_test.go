// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/wherry-dev/wherry/test/internal/harness"
)

// The operator sends its request only if that would go to a proxy on this machine.
const callsAProvider = `package main

import (
	"fmt"
	"net/http"
	"os"
)

func init() {
	request, _ := http.NewRequest(http.MethodPost, "http://provider.invalid/", nil)
	if proxy, _ := http.ProxyFromEnvironment(request); proxy == nil || proxy.Hostname() != "127.0.0.1" {
		fmt.Fprintln(os.Stderr, "the provider is within reach")
		return
	}
	_, _ = http.DefaultClient.Do(request)
}
`

// Under make run, the operator reaches another machine only if the user allows that.
func TestOperatorIsOffline(t *testing.T) {
	dir := copyExample(t)
	harness.Must(t, os.WriteFile(filepath.Join(dir, "cmd/provider.go"), []byte(callsAProvider), 0o600))

	for _, tc := range []struct {
		name, online string
		wantReached  bool
	}{
		{name: "by default"},
		{name: "zero is not true", online: "0"},
		{name: "named", online: "other.invalid,provider.invalid", wantReached: true},
		{name: "all hosts", online: "1", wantReached: true},
	} {
		t.Run(tc.name, func(t *testing.T) {
			t.Setenv("HTTP_PROXY", "")
			t.Setenv("http_proxy", "")
			t.Setenv("WHERRY_ONLINE", tc.online)

			text := runUntil(t, dir, newFile(t), applySample)

			expectMatch(t, text, "within reach", tc.wantReached)
			expectMatch(t, text, "refuses .* provider.invalid.* WHERRY_ONLINE=provider.invalid make run", !tc.wantReached)
		})
	}
}
