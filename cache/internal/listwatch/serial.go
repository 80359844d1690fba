// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package listwatch

import (
	"net/http"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	"github.com/wherry-dev/wherry/internal/watchhttp"
)

// From v0.38 on, client-go reads ahead in a streamed list, and queues up to 200 whole objects before
// the cache can transform or pack them. For large Secrets, that exceeds an operator's memory limit.
//
// client-go has no switch for a single request, but recognizes a streamed list by its parameter
// sendInitialEvents. So the parameter passes through client-go under another name, and the transport
// changes the name back. The server gets the ordinary request.
const (
	initialEventsParam       = "sendInitialEvents"
	hiddenInitialEventsParam = "hiddenSendInitialEvents"
)

// hideInitialEvents clears a true SendInitialEvents in opts, and reports whether it did. The request
// then needs hiddenInitialEventsParam instead.
func hideInitialEvents(opts *metav1.ListOptions) bool {
	if !ptr.Deref(opts.SendInitialEvents, false) {
		return false
	}
	opts.SendInitialEvents = nil
	return true
}

// revealingInitialEvents returns a copy of c that restores the name of a hidden parameter.
func revealingInitialEvents(c *http.Client) *http.Client {
	clone := *c
	clone.Transport = revealingTransport{watchhttp.TransportOf{Client: c}}
	return &clone
}

type revealingTransport struct{ watchhttp.TransportOf }

func (t revealingTransport) RoundTrip(req *http.Request) (*http.Response, error) {
	if query := req.URL.Query(); query.Has(hiddenInitialEventsParam) {
		query.Del(hiddenInitialEventsParam)
		query.Set(initialEventsParam, "true")
		req = req.Clone(req.Context())
		req.URL.RawQuery = query.Encode()
	}
	return t.TransportOf.RoundTrip(req)
}
