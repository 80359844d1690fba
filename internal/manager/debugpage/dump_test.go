// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package debugpage_test

import (
	"testing"
	"testing/synctest"

	"github.com/wherry-dev/wherry/internal/expect"
)

// Both the overview and the page of a hanging object lead to the stacks with one click.
func TestGoroutineDumpIsALink(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, path := range []string{"", "replicaset/default/slow"} {
			page := get(samplePage(), path, "text/html").Body.String()

			expect.Contains(t, "page /"+path, page, `href="/debug/pprof/goroutine?debug=2">/debug/pprof/goroutine?debug=2</a>.`)
		}
	})
}
