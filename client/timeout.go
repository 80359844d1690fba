// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package client

import (
	"cmp"
	"net/http"
	"time"

	"github.com/wherry-dev/wherry/internal/watchhttp"
)

// splitTimeout returns copies of an HTTP client for single requests and for watches. The timeout is that of the HTTP
// client or else that of the config. It limits a single request as a whole, but only the opening of a watch.
func splitTimeout(original *http.Client, ofConfig time.Duration) (single, watches *http.Client) {
	single = new(*original)
	single.Transport = watchhttp.TransportOf{Client: original}
	single.Timeout = cmp.Or(original.Timeout, max(ofConfig, 0))
	return single, watchhttp.Client(single, watchhttp.Fail)
}
