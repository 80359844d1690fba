// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package deploy

import (
	"fmt"
	"strings"
	"testing"

	"github.com/wherry-dev/wherry/internal/expect"
)

// Leaving the namespace out of the manifests helps only a user who may not read it.
func TestAdviceForAnUnreadableNamespace(t *testing.T) {
	for name, tc := range map[string]struct {
		stderr     string
		wantAdvice bool
	}{
		"forbidden":     {stderr: "Error from server (Forbidden): no access", wantAdvice: true},
		"not logged in": {stderr: "error: You must be logged in to the server (Unauthorized)"},
		"no server":     {stderr: "Unable to connect to the server: EOF"},
	} {
		in := installation{kubectl: newKubectl([]string{"sh", "-c", `echo "$0" >&2; exit 1`, tc.stderr})}

		message := fmt.Sprint(in.apply(t.Context(), &object{}))

		expect.Contains(t, name+": error", message, tc.stderr)
		expect.Equal(t, name+": has the advice", strings.Contains(message, "leave it out of the manifests"), tc.wantAdvice)
	}
}
