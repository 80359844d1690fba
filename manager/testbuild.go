// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package manager

import (
	"cmp"
	"fmt"
	"net"
	"net/url"
	"strings"

	"k8s.io/client-go/rest"

	"github.com/wherry-dev/wherry/internal/testbuild"
)

// adaptToTest overrides the options so that the manager can run outside a pod and listens only
// where package operatortest expects. It rejects a cluster that may be a real one. See package
// testbuild.
func (o *Options) adaptToTest(config *rest.Config) error {
	settings := testbuild.Read()
	isFirst := testbuild.TakePorts()
	if err := checkTestClusters(settings, isFirst, config, cmp.Or(o.LeaderElectionConfig, config)); err != nil {
		if isFirst {
			testbuild.ReleasePorts()
		}
		return err
	}

	// Don't turn leader election off, because the test should exercise its RBAC permissions too.
	// Release the lease on shutdown, so that a restarted operator doesn't have to wait for it to
	// expire.
	o.LeaderElectionNamespace = cmp.Or(o.LeaderElectionNamespace, settings.Namespace)
	o.LeaderElectionReleaseOnCancel = true

	o.ReadinessEndpointName = defaultReadiness
	o.Metrics.SecureServing = false
	o.Metrics.FilterProvider = nil

	// The test provides one probe port and one metrics port, so only one manager at a time can listen.
	// If a second manager is created before the first has stopped, its servers stay disabled, and its
	// controllers appear in the first manager's metrics.
	const disabled = "0"
	if !isFirst || (!settings.Interactive && !isLoopback(o.PprofBindAddress)) {
		o.PprofBindAddress = disabled
	}
	o.HealthProbeBindAddress = disabled
	o.Metrics.BindAddress = disabled
	if isFirst {
		o.HealthProbeBindAddress = net.JoinHostPort(testbuild.Host, settings.ProbePort)
		o.Metrics.BindAddress = net.JoinHostPort(testbuild.Host, settings.MetricsPort)
	}
	return nil
}

// checkTestClusters returns an error if a manager must not use these clusters for its objects and
// its lease. A test can start a second cluster on this machine, but a developer's own may run there
// too. So the first manager, which is usually the only one, must also use the test's.
func checkTestClusters(settings testbuild.Settings, isFirst bool, objects, lease *rest.Config) error {
	if isFirst && objects.Host != settings.Server && lease.Host != settings.Server {
		return fmt.Errorf("operatortest: the first manager refuses to use %s, which is not the test's cluster: "+
			"load the configuration with ctrl.GetConfig, which reads KUBECONFIG, and pass no --kubeconfig", objects.Host)
	}
	for _, config := range []*rest.Config{objects, lease} {
		if !settings.Interactive && !isLoopback(config.Host) {
			return fmt.Errorf("operatortest: the manager refuses to use %s, which is not the test's cluster: "+
				"start any further cluster on a loopback address, for example with envtest", config.Host)
		}
	}
	return nil
}

// isLoopback reports whether a URL, or a host with a port, names this machine.
func isLoopback(address string) bool {
	if !strings.Contains(address, "://") {
		address = "//" + address
	}
	parsed, err := url.Parse(address)
	return err == nil && (parsed.Hostname() == "localhost" || net.ParseIP(parsed.Hostname()).IsLoopback())
}
