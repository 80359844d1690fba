// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package rehearsal

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/wherry-dev/wherry/client"
)

// asDaemonSet returns the manifests of the example as those of a node agent.
func asDaemonSet(t *testing.T) string {
	return strings.NewReplacer("kind: Deployment", "kind: DaemonSet", "\n  replicas: 1\n", "\n",
		"        env:\n", "        env:\n        - {name: NODE, valueFrom: {fieldRef: {fieldPath: spec.nodeName}}}\n",
	).Replace(renderExample(t))
}

// TestDaemonSetWithoutLeaderElection runs the example as make run does.
func TestDaemonSetWithoutLeaderElection(t *testing.T) {
	t.Parallel()
	m, err := parse([]byte(asDaemonSet(t)))
	must(t, err)
	log, err := os.Create(filepath.Join(t.TempDir(), "log"))
	must(t, err)
	defer func() { must(t, log.Close()) }()
	r, err := start(t.Context(), Options{Dir: example, Log: log, WithoutLeaderElection: true}, m)
	must(t, err)
	defer func() { must(t, r.Stop()) }()
	admin := clientOf(t, r.Config)

	must(t, admin.Create(t.Context(), website("a")))
	key := client.ObjectKey{Namespace: "default", Name: "a"}
	must(t, r.Wait(t.Context(), func(ctx context.Context) error { return admin.Get(ctx, key, &corev1.Service{}) }))
	must(t, admin.Get(t.Context(), client.ObjectKey{Name: simulatedNode}, &corev1.Node{}))
	if !slices.Contains(r.operator.cmd.Env, "NODE="+simulatedNode) {
		t.Error("the operator does not get the name of its node")
	}
	if leases := leasesOf(t, r); len(leases) > 0 {
		t.Errorf("the operator holds the lease %s", leases[0].Name)
	}
	text, err := os.ReadFile(log.Name())
	if n := strings.Count(string(text), "healthz check failed"); err != nil || n > 1 {
		t.Errorf("the failed health check is logged %d times; error %v", n, err)
	}
}

func leasesOf(t *testing.T, r *Rehearsal) []coordinationv1.Lease {
	var leases coordinationv1.LeaseList
	must(t, clientOf(t, r.Config).List(t.Context(), &leases, client.InNamespace(r.manifests.namespace)))
	return leases.Items
}

func TestWorkloads(t *testing.T) {
	agent := asDaemonSet(t)
	m, err := parse([]byte(agent + "\n---\n" + renderExample(t)))
	if err != nil || m.node != "" {
		t.Errorf("beside a Deployment, the DaemonSet is taken for the operator; error %v", err)
	}
	_, err = parse([]byte(strings.ReplaceAll(agent, "--webhook-cert-secret", "--other")))
	if !strings.Contains(fmt.Sprint(err), "change kind: Deployment to kind: DaemonSet") {
		t.Errorf("a DaemonSet that the patch for webhooks has missed: got %v", err)
	}
}

func TestOnlyLeaderElectionItselfIsLeftOut(t *testing.T) {
	args := []string{"--leader-elect", "-leader-elect", "--leader-elect=true", "--leader-elect-namespace=a"}
	r := &Rehearsal{options: Options{WithoutLeaderElection: true}, manifests: &manifests{container: corev1.Container{Args: args}}}
	if got, _ := r.commandLine(); !slices.Equal(got, args[3:]) {
		t.Errorf("got %q, want %q", got, args[3:])
	}
}

// TestLeaderElectionFlags gives the example's flags bad values, and then takes its lease away while it may stand down.
func TestLeaderElectionFlags(t *testing.T) {
	t.Parallel()
	m, err := parse([]byte(renderExample(t)))
	must(t, err)
	args := []string{
		"--leader-elect-lease-duration=137s", "--leader-elect-renew-deadline=107s", "--leader-elect-retry-period=1s", "--leader-elect-stand-down",
	}
	r, err := start(t.Context(), Options{Dir: example, Args: args, Log: t.Output()}, m)
	must(t, err)
	defer func() { must(t, r.Stop()) }()

	for arg, want := range map[string]string{
		"lease-duration=60":  "flag -leader-elect-lease-duration: want a positive duration with its unit",
		"renew-deadline=-1s": "flag -leader-elect-renew-deadline: want a positive duration with its unit",
		"renew-deadline=1m":  "LeaseDuration 15s must be greater than RenewDeadline 1m0s",
		"retry-period=10s":   "RenewDeadline 10s must be greater than RetryPeriod 10s",
	} {
		_, err := output(t.Context(), example, r.executable.file, "--kubeconfig="+filepath.Join(r.tempDir, "kubeconfig"),
			"--leader-elect", "--leader-elect-namespace=default", "--health-probe-bind-address=0", "--leader-elect-"+arg)
		if !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: got %v, want %s", arg, err, want)
		}
	}

	lease := leasesOf(t, r)[0]
	if got := *lease.Spec.LeaseDurationSeconds; got != 137 {
		t.Errorf("the lease lasts %d s, want 137", got)
	}
	takeAway := client.RawPatch(types.MergePatchType, []byte(`{"spec": {"holderIdentity": "other", "leaseDurationSeconds": 2}}`))
	must(t, clientOf(t, r.Config).Patch(t.Context(), &lease, takeAway))
	must(t, r.Wait(t.Context(), func(context.Context) error {
		if holder := *leasesOf(t, r)[0].Spec.HolderIdentity; holder == "other" {
			return errors.New("the operator does not lead again")
		}
		return nil
	}))
}

func TestRepeatedHealthChecksAreLeftOut(t *testing.T) {
	var got strings.Builder
	filter := &probeFilter{out: &got}
	for _, part := range []string{
		"1 healthz check failed a\n2 healthz check failed a\nother\n", "3 healthz check failed a\n", "4 healthz check failed b\n",
		"5 ", "healthz check failed a\n", "no end",
	} {
		_, err := io.WriteString(filter, part)
		must(t, err)
	}
	if want := "1 healthz check failed a\nother\n4 healthz check failed b\n5 healthz check failed a\nno end"; got.String() != want {
		t.Errorf("got %q, want %q", &got, want)
	}
}
