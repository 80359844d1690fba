// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package rehearsal

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strconv"

	"github.com/wherry-dev/wherry/internal/testbuild"
)

// localCommandLine returns the arguments of the operator's process, and the variables to add to its
// inherited environment.
func (r *Rehearsal) localCommandLine(kubeconfig string) (args, env []string, err error) {
	if r.project.Layout.IsMigrated() {
		return r.migratedCommandLine(kubeconfig)
	}

	args, env = r.container.CommandLine(r.certDir(), r.options.Log)
	if r.installer.HasIssuedCertificate() {
		args = append(args, "--webhook-cert-path="+r.certDir())
	}

	// The addresses come last, so that they override any in the container's arguments.
	return slices.Concat(args, []string{
		"--webhook-host=127.0.0.1",
		"--webhook-port=" + r.ports.webhooks,
		"--health-probe-bind-address=127.0.0.1:" + r.ports.probes,
		"--metrics-bind-address=127.0.0.1:" + r.ports.metrics,
		"--metrics-secure=false",
	}), env, nil
}

// migratedCommandLine returns the arguments and the additional variables of a migrated operator.
// kubeconfig is the file for the test's cluster.
func (r *Rehearsal) migratedCommandLine(kubeconfig string) (args, env []string, err error) {
	args, containerEnv := r.container.CommandLine(r.certDir(), r.options.Log)

	webhookPort, portErr := strconv.Atoi(r.ports.webhooks)
	settings := testbuild.Settings{
		Server:      r.Config.Host,
		Namespace:   r.project.Pod.Namespace,
		CertDir:     r.certDir(),
		ProbePort:   r.ports.probes,
		MetricsPort: r.ports.metrics,
		WebhookPort: webhookPort,
	}
	hidingEnv, homeErr := r.hideOtherClusters(kubeconfig)

	env = slices.Concat(hidingEnv, containerEnv, settings.Environment())
	return args, env, errors.Join(portErr, homeErr)
}

// hideOtherClusters returns variables that replace the user's home directory with one that holds
// the test's kubeconfig in the usual place. This protects clients that an operator creates outside
// its manager, which package testbuild cannot reach.
func (r *Rehearsal) hideOtherClusters(kubeconfig string) ([]string, error) {
	home := filepath.Join(r.tempDir, "home")
	if err := os.MkdirAll(filepath.Join(home, ".kube"), 0o700); err != nil {
		return nil, err
	}
	text, err := os.ReadFile(kubeconfig)
	if err != nil {
		return nil, err
	}

	env := []string{"HOME=" + home, "USERPROFILE=" + home}
	return env, os.WriteFile(filepath.Join(home, ".kube", "config"), text, 0o600)
}
