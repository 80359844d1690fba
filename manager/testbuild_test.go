// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package manager

import (
	"fmt"
	"strings"
	"testing"

	"k8s.io/client-go/rest"

	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/internal/testbuild"
	metricsserver "github.com/wherry-dev/wherry/manager/metrics/server"
)

const serverOfOperatortest = "https://127.0.0.1:6000"

func setTestBuildSettings(t *testing.T) {
	settings := testbuild.Settings{Server: serverOfOperatortest, Namespace: "pod", ProbePort: "6001", MetricsPort: "6002"}
	for _, entry := range settings.Environment() {
		name, value, _ := strings.Cut(entry, "=")
		t.Setenv(name, value)
	}
}

// Whatever addresses an operator has chosen, only its first manager listens, and only on loopback.
func TestTestBuildListensOnLoopback(t *testing.T) {
	setTestBuildSettings(t)
	config := &rest.Config{Host: serverOfOperatortest}
	first := Options{
		HealthProbeBindAddress: ":8081",
		PprofBindAddress:       ":6060",
		Metrics:                metricsserver.Options{BindAddress: ":8443", SecureServing: true},
		LeaderElection:         true,
	}
	second := first

	expect.ErrorIs(t, "adapt the first manager", first.adaptToTest(config), nil)
	expect.ErrorIs(t, "adapt the second manager", second.adaptToTest(config), nil)

	expect.Equal(t, "probes", first.HealthProbeBindAddress, "127.0.0.1:6001")
	expect.Equal(t, "metrics", first.Metrics.BindAddress, "127.0.0.1:6002")
	expect.Equal(t, "secure metrics", first.Metrics.SecureServing, false)
	expect.Equal(t, "pprof", first.PprofBindAddress, "0")
	expect.Equal(t, "election", first.LeaderElection, true)
	expect.Equal(t, "namespace of the lease", first.LeaderElectionNamespace, "pod")
	expect.Equal(t, "probes of the second manager", second.HealthProbeBindAddress, "0")
	expect.Equal(t, "metrics of the second manager", second.Metrics.BindAddress, "0")
}

// Neither the objects nor the lease may be in another cluster than the test's.
func TestTestBuildRefusesOtherClusters(t *testing.T) {
	setTestBuildSettings(t)
	own := &rest.Config{Host: serverOfOperatortest}
	other := &rest.Config{Host: "https://127.0.0.1:7000"}
	for _, tc := range []struct {
		name           string
		objects, lease *rest.Config
	}{
		{name: "objects", objects: other},
		{name: "lease", objects: own, lease: other},
	} {
		options := Options{LeaderElectionConfig: tc.lease}

		err := options.adaptToTest(tc.objects)

		expect.Contains(t, tc.name, fmt.Sprint(err), "https://127.0.0.1:7000, which is not the test's cluster")
	}
}
