// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package program_test

import (
	"regexp"
	"testing"
)

// Some operators read the feature gates from /metrics, so the metric must follow the flag.
func TestMetricFollowsFeatureGates(t *testing.T) {
	p := start(t, "--storage=memory", "--apiserver-flag", "feature-gates=APIResponseCompression=false")

	metrics, err := p.client(t).RESTClient().Get().AbsPath("/metrics").DoRaw(t.Context())

	must(t, err)
	series := regexp.MustCompile(`kubernetes_feature_enabled\{name="APIResponseCompression".*`).Find(metrics)
	wantContains(t, "series of the gate", string(series), "} 0")
}
