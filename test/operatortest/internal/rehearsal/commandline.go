// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package rehearsal

import (
	"os"
	"path/filepath"
	"slices"
	"strconv"

	"github.com/wherry-dev/wherry/internal/manifest/workload"
	"github.com/wherry-dev/wherry/internal/testbuild"
)

// localCommandLine returns the arguments of the operator's process, and the variables to add to its
// inherited environment. The addresses are among those variables, for package testbuild, so the
// program needs no flags for them. kubeconfig is the path of the kubeconfig for the test's cluster.
func (r *Rehearsal) localCommandLine(kubeconfig string) (args, env []string, err error) {
	webhookPort, err := strconv.Atoi(r.ports.webhooks)
	if err != nil {
		return nil, nil, err
	}
	settings := testbuild.Settings{
		Server:      r.Config.Host,
		Namespace:   r.project.Pod.Namespace,
		ProbePort:   r.ports.probes,
		MetricsPort: r.ports.metrics,
		WebhookPort: webhookPort,
		Interactive: r.options.Interactive,
	}

	// A generated operator may get its certificate from elsewhere, as it does under OLM.
	if r.project.Layout.IsMigrated || r.installer.HasIssuedCertificate() {
		settings.CertDir = r.certDir()
	}

	var home []string
	if !r.options.Interactive {
		if home, err = r.hideOtherClusters(kubeconfig); err != nil {
			return nil, nil, err
		}
	}

	args, env = r.container.CommandLine(r.certDir(), r.options.Log)

	// Package testbuild leaves a disabled webhook server off, but the API server will call this one.
	if !r.project.Layout.IsMigrated && r.project.HasCalledHooks() && workload.HasFlag(r.options.Args, "webhook-port") {
		args = append(args, "--webhook-port="+r.ports.webhooks)
	}
	return args, slices.Concat(home, env, settings.Environment()), nil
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
