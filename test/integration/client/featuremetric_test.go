// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package client_test

import (
	"strings"
	"testing"

	"k8s.io/client-go/discovery"

	"github.com/wherry-dev/wherry/test/internal/harness"
)

// Some operators read the feature gates from the API server's metrics. So the embedded server has
// that metric, as a stock server does.
func TestServerReportsItsFeatureGates(t *testing.T) {
	server, err := discovery.NewDiscoveryClientForConfig(config)
	harness.Must(t, err)

	metrics, err := server.RESTClient().Get().AbsPath("/metrics").DoRaw(t.Context())
	harness.Must(t, err)

	const want = `kubernetes_feature_enabled{name="AllAlpha",stage="ALPHA"} 0`
	if !strings.Contains(string(metrics), want) {
		t.Errorf("the server's %d bytes of metrics lack the line %s", len(metrics), want)
	}
}
