// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package client

import (
	"cmp"
	"net/http"
	"time"

	"github.com/wherry-dev/wherry/internal/watchhttp"
)

// splitTimeout derives two HTTP clients from original: one for single requests, and one for
// watches. Both use the timeout of original, or configTimeout if original has none. The timeout
// limits a single request as a whole, but only the opening of a watch.
func splitTimeout(original *http.Client, configTimeout time.Duration) (single, watches *http.Client) {
	single = new(*original)
	single.Transport = watchhttp.TransportOf{Client: original}
	single.Timeout = cmp.Or(original.Timeout, max(configTimeout, 0))
	return single, watchhttp.Client(single, watchhttp.Fail)
}
