// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package metrics

import (
	"strconv"
	"testing"

	clientmetrics "k8s.io/client-go/tools/metrics"

	"github.com/wherry-dev/wherry/internal/expect"
)

// client-go reports its requests to hooks, which are global variables of its metrics package.

// customHook stands for a hook that the program has set itself.
type customHook struct{ clientmetrics.SizeMetric }

// Importing this package leaves a program's own hook alone. Enabling the metric replaces it.
func TestProgramsHookIsReplacedOnlyOnRequest(t *testing.T) {
	var hook clientmetrics.SizeMetric = customHook{}

	replaceDefault[clientmetrics.SizeMetric](&hook, requestSize) // what init does
	if hook != (customHook{}) {
		t.Errorf("after replaceDefault, the hook is a %T, want the program's", hook)
	}

	install[clientmetrics.SizeMetric](&hook, requestSize) // what enabling the metric does
	if hook != requestSize {
		t.Errorf("after install, the hook is a %T, want requestSize", hook)
	}
}

func TestHooksAreInstalledAtInit(t *testing.T) {
	isOurHook := map[string]bool{
		"RequestLatency":     clientmetrics.RequestLatency == requestLatency,
		"RateLimiterLatency": clientmetrics.RateLimiterLatency == rateLimiterLatency,
		"RequestSize":        clientmetrics.RequestSize == requestSize,
		"ResponseSize":       clientmetrics.ResponseSize == responseSize,
		"ResolverLatency":    clientmetrics.ResolverLatency == resolverLatency,
		"RequestRetry":       clientmetrics.RequestRetry == requestRetry,
	}
	for name, installed := range isOurHook {
		expect.Equal(t, name+" is installed", installed, true)
	}
}

// To bound the number of series, unexpected label values are replaced by "other".
func TestValidLabelsAreKept(t *testing.T) {
	const hostLimit = 64
	limiter := newLabelLimiter()
	for i := range hostLimit - 1 {
		limiter.host(strconv.Itoa(i)) // the hosts "0" to "62", which leave room for one more
	}

	tests := map[string]struct {
		labelFor               func(string) string
		wantKept, wantReplaced []string
	}{
		"hosts up to the limit": {
			labelFor:     limiter.host,
			wantKept:     []string{"last", "0", "62", "last"}, // known hosts stay valid at the limit
			wantReplaced: []string{"new"},
		},
		"usual HTTP methods": {
			labelFor:     limiter.verb,
			wantKept:     []string{"GET", "PUT", "POST", "PATCH", "DELETE", "HEAD", "OPTIONS", "CONNECT"},
			wantReplaced: []string{"get", "TRACE"},
		},
		"status codes from 100 to 599": {
			labelFor: limiter.code,
			wantKept: []string{"100", "599", "<error>"},
			// "/" and ":" are the neighbors of the digits in ASCII.
			wantReplaced: []string{"099", "600", "2/0", "20:", "20", "2000"},
		},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			for _, value := range tc.wantKept {
				expect.Equal(t, "label for "+value, tc.labelFor(value), value)
			}
			for _, value := range tc.wantReplaced {
				expect.Equal(t, "label for "+value, tc.labelFor(value), "other")
			}
		})
	}
}
