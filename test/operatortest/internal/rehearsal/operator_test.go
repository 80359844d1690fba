// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package rehearsal

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/test/internal/harness"
	"github.com/wherry-dev/wherry/test/operatortest/internal/project"
)

// exampleAsDaemonSet returns the example's manifests with a DaemonSet instead of the Deployment.
// The variable NODE tells the operator where it runs.
func exampleAsDaemonSet(t *testing.T) string {
	const env = "        env:\n"
	const nodeVariable = "        - {name: NODE, valueFrom: {fieldRef: {fieldPath: spec.nodeName}}}\n"
	rendered := replaceOnce(t, renderExample(t), "kind: Deployment", "kind: DaemonSet")
	rendered = replaceOnce(t, rendered, "\n  replicas: 1\n", "\n")
	return replaceOnce(t, rendered, env, env+nodeVariable)
}

// An operator that is a DaemonSet runs on a simulated node. As in make run, it takes no lease.
func TestDaemonSetWithoutLeaderElection(t *testing.T) {
	t.Parallel()
	log, err := os.Create(filepath.Join(t.TempDir(), "log"))
	harness.Must(t, err)
	defer func() { harness.Must(t, log.Close()) }()

	options := Options{Dir: exampleDir, Log: log, WithoutLeaderElection: true}
	rehearsal, err := start(t.Context(), options, mustParse(t, exampleAsDaemonSet(t)))
	harness.Must(t, err)
	defer func() { harness.Must(t, rehearsal.Stop()) }()

	// The operator reconciles without a lease.
	admin := newClient(t, rehearsal.Config)
	harness.Must(t, admin.Create(t.Context(), website("a")))
	retryUntilSuccess(t, rehearsal, func(ctx context.Context) error {
		return admin.Get(ctx, client.ObjectKey{Namespace: "default", Name: "a"}, &corev1.Service{})
	})
	expect.Equal(t, "number of leases", len(leasesOf(t, rehearsal)), 0)

	// Its node exists, and it knows the name.
	harness.Must(t, admin.Get(t.Context(), client.ObjectKey{Name: project.SimulatedNode}, &corev1.Node{}))
	_, env, err := rehearsal.localCommandLine(filepath.Join(rehearsal.tempDir, "kubeconfig"))
	harness.Must(t, err)
	if !slices.Contains(env, "NODE="+project.SimulatedNode) {
		t.Errorf("the operator's environment lacks NODE=%s", project.SimulatedNode)
	}

	// Polling for readiness has not flooded the log.
	text, err := os.ReadFile(log.Name())
	harness.Must(t, err)
	if n := strings.Count(string(text), "healthz check failed"); n > 1 {
		t.Errorf("the failed health check is logged %d times, want at most once", n)
	}
}

func leasesOf(t *testing.T, rehearsal *Rehearsal) []coordinationv1.Lease {
	var leases coordinationv1.LeaseList
	harness.Must(t, newClient(t, rehearsal.Config).List(t.Context(), &leases, client.InNamespace(rehearsal.project.Pod.Namespace)))
	return leases.Items
}

// A DaemonSet is the operator only if no Deployment is, and it then needs the webhook flags.
func TestWorkloads(t *testing.T) {
	daemonSet := exampleAsDaemonSet(t)

	// If there are both, the Deployment is the operator, so no node is simulated.
	both := mustParse(t, daemonSet+"\n---\n"+renderExample(t))
	expect.Equal(t, "node of the operator", both.Pod.Node, "")

	// The kustomize patch that adds the webhook flags misses a DaemonSet unless it is edited.
	unpatched := strings.ReplaceAll(daemonSet, "--webhook-cert-secret", "--other")
	_, err := project.Parse(exampleDir, []byte(unpatched))
	wantErrorWith(t, err, "change kind: Deployment to kind: DaemonSet")
}

// The example operator validates and obeys its flags for leader election.
func TestLeaderElectionFlags(t *testing.T) {
	t.Parallel()
	rehearsal := startExample(t, renderExample(t),
		"--leader-elect-lease-duration=137s", "--leader-elect-renew-deadline=107s",
		"--leader-elect-retry-period=1s", "--leader-elect-stand-down")
	defer func() { harness.Must(t, rehearsal.Stop()) }()

	// A second process with an invalid value exits with an explanation.
	errorByFlag := map[string]string{
		"lease-duration=60":  "flag -leader-elect-lease-duration: want a positive duration with its unit",
		"renew-deadline=-1s": "flag -leader-elect-renew-deadline: want a positive duration with its unit",
		"renew-deadline=1m":  "LeaseDuration 15s must be greater than RenewDeadline 1m0s",
		"retry-period=10s":   "RenewDeadline 10s must be greater than RetryPeriod 10s",
	}
	kubeconfig := filepath.Join(rehearsal.tempDir, "kubeconfig")
	_, env, err := rehearsal.localCommandLine(kubeconfig)
	harness.Must(t, err)
	for flag, want := range errorByFlag {
		cmd := exec.CommandContext(t.Context(), rehearsal.builder.File(), "--kubeconfig="+kubeconfig, "--leader-elect", "--leader-elect-"+flag)
		cmd.Dir, cmd.Env = exampleDir, env
		output, err := cmd.CombinedOutput()

		expect.Equal(t, flag+": has failed", err != nil, true)
		expect.Contains(t, flag, string(output), want)
	}

	lease := leasesOf(t, rehearsal)[0]
	expect.Equal(t, "leaseDurationSeconds", *lease.Spec.LeaseDurationSeconds, 137)

	// With --leader-elect-stand-down, the operator survives losing the lease, and takes it back.
	takeAway := client.RawPatch(types.MergePatchType,
		[]byte(`{"spec": {"holderIdentity": "other", "leaseDurationSeconds": 2}}`))
	harness.Must(t, newClient(t, rehearsal.Config).Patch(t.Context(), &lease, takeAway))
	retryUntilSuccess(t, rehearsal, func(context.Context) error {
		if holder := *leasesOf(t, rehearsal)[0].Spec.HolderIdentity; holder == "other" {
			return errors.New("the operator does not lead again")
		}
		return nil
	})
}
