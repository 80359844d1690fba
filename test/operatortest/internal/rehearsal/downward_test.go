// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package rehearsal

import (
	"io"
	"slices"
	"testing"

	"github.com/wherry-dev/wherry/test/internal/harness"
	"github.com/wherry-dev/wherry/test/operatortest/internal/container"
)

// The example's manifests derive GOMEMLIMIT from the container's memory limit with the downward
// API: the limit in MiB, followed by six zeros. The local process must get the same value as a pod.
func TestGoKnowsTheMemoryLimit(t *testing.T) {
	rendered := renderExample(t)
	for _, tc := range []struct{ limit, want string }{
		{limit: "memory: 128Mi", want: "GOMEMLIMIT=128000000"},
		{limit: "memory: 2Gi", want: "GOMEMLIMIT=2048000000"},
		{limit: "memory: 500M", want: "GOMEMLIMIT=477000000"}, // 476.8 MiB is rounded up.
		{limit: "cpu: 1", want: "GOMEMLIMIT=32768000000"},     // The simulated node has 32 GiB.
	} {
		withLimit := mustParse(t, replaceOnce(t, rendered, "memory: 128Mi", tc.limit))
		local, err := container.New(withLimit, container.Options{})
		harness.Must(t, err)

		_, env := local.CommandLine("", io.Discard)

		if !slices.Contains(env, tc.want) {
			t.Errorf("with the limit %q, the environment is %q, want %s in it", tc.limit, env, tc.want)
		}
	}
}
