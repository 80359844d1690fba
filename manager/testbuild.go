// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package manager

import (
	"cmp"
	"fmt"
	"net"

	"k8s.io/client-go/rest"

	"github.com/wherry-dev/wherry/internal/testbuild"
)

// adaptToTest overrides the options so that the manager can run outside a pod and listens only
// where package operatortest expects. It rejects any cluster other than the test's. See package
// testbuild.
func (o *Options) adaptToTest(config *rest.Config) error {
	settings := testbuild.Read()
	for _, c := range []*rest.Config{config, o.LeaderElectionConfig} {
		if c != nil && c.Host != settings.Server {
			return fmt.Errorf("operatortest: the manager refuses to use %s, which is not the test's cluster: "+
				"load the configuration with ctrl.GetConfig, which reads KUBECONFIG, and pass no --kubeconfig", c.Host)
		}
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
	o.PprofBindAddress = disabled
	o.HealthProbeBindAddress = disabled
	o.Metrics.BindAddress = disabled
	if testbuild.TakePorts() {
		o.HealthProbeBindAddress = net.JoinHostPort(testbuild.Host, settings.ProbePort)
		o.Metrics.BindAddress = net.JoinHostPort(testbuild.Host, settings.MetricsPort)
	}
	return nil
}
