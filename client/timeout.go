// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package client

import (
	"cmp"
	"net/http"
	"time"

	"github.com/wherry-dev/wherry/internal/watchhttp"
)

// splitTimeout derives two HTTP clients from original, so that a request timeout doesn't cut off
// long-running watches. In single, the timeout covers the whole request. In watches, it covers only
// the opening of the watch. Both use the timeout of original, or configTimeout if original has
// none.
func splitTimeout(original *http.Client, configTimeout time.Duration) (single, watches *http.Client) {
	single = new(*original)
	single.Transport = watchhttp.TransportOf{Client: original}
	single.Timeout = cmp.Or(original.Timeout, max(configTimeout, 0))
	return single, watchhttp.Client(single, watchhttp.Fail)
}
