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

// adaptToTest changes the options so that the manager runs outside a pod, and listens only where
// package operatortest expects it. It rejects any cluster but the test's. See package testbuild.
func (o *Options) adaptToTest(config *rest.Config) error {
	settings := testbuild.Read()
	for _, c := range []*rest.Config{config, o.LeaderElectionConfig} {
		if c != nil && c.Host != settings.Server {
			return fmt.Errorf("operatortest: the manager refuses to use %s, which is not the test's cluster: "+
				"load the configuration with ctrl.GetConfig, which reads KUBECONFIG, and pass no --kubeconfig", c.Host)
		}
	}

	// The election stays on, because it needs permissions too. With a released lease, a restarted
	// operator need not wait for the lease to expire.
	o.LeaderElectionNamespace = cmp.Or(o.LeaderElectionNamespace, settings.Namespace)
	o.LeaderElectionReleaseOnCancel = true

	o.ReadinessEndpointName = defaultReadiness
	o.Metrics.SecureServing = false
	o.Metrics.FilterProvider = nil

	// Until the first manager has stopped, a second one serves nothing. The first one's metrics cover
	// its controllers.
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
