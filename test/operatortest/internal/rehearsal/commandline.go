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

// migratedCommandLine is localCommandLine for a project that was migrated from controller-runtime.
// Its program may lack the usual flags, so the addresses are passed in environment variables for
// package testbuild. kubeconfig is the path of the kubeconfig for the test's cluster.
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

// hideOtherClusters keeps the operator away from the user's real clusters. It returns variables
// that point the home directory at a temporary one, whose .kube/config is the test's kubeconfig.
// This matters for clients that the operator creates outside its manager, which package testbuild
// cannot check.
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
