// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package manager

import (
	"strings"
	"testing"

	"k8s.io/client-go/rest"

	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/internal/testbuild"
	metricsserver "github.com/wherry-dev/wherry/manager/metrics/server"
)

const serverOfOperatortest = "https://127.0.0.1:6000"

func setTestBuildSettings(t *testing.T, interactive bool) {
	settings := testbuild.Settings{Server: serverOfOperatortest, Namespace: "pod", ProbePort: "6001", MetricsPort: "6002"}
	settings.Interactive = interactive
	for _, entry := range settings.Environment() {
		name, value, _ := strings.Cut(entry, "=")
		t.Setenv(name, value)
	}
}

// Whatever addresses an operator has chosen, only its first manager listens, and only on loopback.
func TestTestBuildListensOnLoopback(t *testing.T) {
	setTestBuildSettings(t, false)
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

// The first manager must use the test's cluster, and any other cluster must be on this machine.
func TestTestBuildRefusesOtherClusters(t *testing.T) {
	const own, local, remote = serverOfOperatortest, "https://127.0.0.1:7000", "https://cluster.invalid"
	for name, tc := range map[string]struct {
		isSecond, interactive       bool
		objects, lease, wantRefused string
	}{
		"local objects":                   {objects: local, wantRefused: local},
		"local objects in make run":       {interactive: true, objects: local, wantRefused: local},
		"local objects, own lease":        {objects: local, lease: own},
		"remote objects, own lease":       {objects: remote, lease: own, wantRefused: remote},
		"remote lease":                    {objects: own, lease: remote, wantRefused: remote},
		"second manager":                  {isSecond: true, objects: local},
		"second manager without a scheme": {isSecond: true, objects: "localhost:7000"},
		"second manager with IPv6":        {isSecond: true, objects: "https://[::1]:7000/"},
		"remote second manager":           {isSecond: true, objects: remote, wantRefused: remote},
		"look-alike second manager":       {isSecond: true, objects: "https://127.0.0.1.invalid", wantRefused: "https://127.0.0.1.invalid"},
		"second manager in make run":      {isSecond: true, interactive: true, objects: remote},
	} {
		setTestBuildSettings(t, tc.interactive)
		if tc.isSecond {
			expect.ErrorIs(t, name+": first manager", new(Options).adaptToTest(&rest.Config{Host: own}), nil)
		}
		var options Options
		if tc.lease != "" {
			options.LeaderElectionConfig = &rest.Config{Host: tc.lease}
		}

		// A program that tries again must not pass as a second manager.
		for range 2 {
			err := options.adaptToTest(&rest.Config{Host: tc.objects})

			expect.Equal(t, name+": is refused", err != nil, tc.wantRefused != "")
			if err != nil {
				expect.Contains(t, name, err.Error(), tc.wantRefused+", which is not the test's cluster")
			}
		}
	}
}

// The debug page stays where a test asks for it on loopback, and wherever make run asks for it.
func TestTestBuildKeepsTheDebugPage(t *testing.T) {
	for address, interactive := range map[string]bool{"127.0.0.1:0": false, ":6060": true} {
		setTestBuildSettings(t, interactive)
		options := Options{PprofBindAddress: address}

		expect.ErrorIs(t, address, options.adaptToTest(&rest.Config{Host: serverOfOperatortest}), nil)

		expect.Equal(t, "address of the debug page", options.PprofBindAddress, address)
	}
}
