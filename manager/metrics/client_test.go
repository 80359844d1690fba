// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package metrics

import (
	"slices"
	"strconv"
	"strings"
	"testing"

	clientmetrics "k8s.io/client-go/tools/metrics"
)

// programsHook is a hook of client-go that a program has set.
type programsHook struct {
	clientmetrics.SizeMetric
}

func TestProgramsHookIsReplacedOnlyOnRequest(t *testing.T) {
	var hook clientmetrics.SizeMetric = programsHook{}
	replaceDefault[clientmetrics.SizeMetric](&hook, requestSize)
	if hook != (programsHook{}) {
		t.Error("the hook was replaced at init")
	}
	install[clientmetrics.SizeMetric](&hook, requestSize)
	if hook != requestSize {
		t.Error("the hook was kept when the metric was enabled")
	}
}

func TestHooksAreInstalledAtInit(t *testing.T) {
	installed := []bool{
		clientmetrics.RequestLatency == requestLatency, clientmetrics.RateLimiterLatency == rateLimiterLatency,
		clientmetrics.RequestSize == requestSize, clientmetrics.ResponseSize == responseSize,
		clientmetrics.ResolverLatency == resolverLatency, clientmetrics.RequestRetry == requestRetry,
	}
	if slices.Contains(installed, false) {
		t.Errorf("installed: %v", installed)
	}
}

func TestValidLabelsAreKept(t *testing.T) {
	l := newLabelLimiter()
	for i := range 63 {
		l.host(strconv.Itoa(i))
	}
	for _, c := range []struct {
		label        func(string) string
		kept, others string
	}{
		{l.host, "last 0 62 last", "new"},
		{l.verb, "GET PUT POST PATCH DELETE HEAD OPTIONS CONNECT", "get TRACE"},
		{l.code, "100 599 <error>", "099 600 2/0 20: 20 2000"},
	} {
		want := append(strings.Fields(c.kept), slices.Repeat([]string{"other"}, len(strings.Fields(c.others)))...)
		for i, value := range strings.Fields(c.kept + " " + c.others) {
			got := c.label(value)
			if got != want[i] {
				t.Errorf("%s became %s, want %s", value, got, want[i])
			}
		}
	}
}
