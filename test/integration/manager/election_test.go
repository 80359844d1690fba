// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package manager_test

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"testing"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	"k8s.io/client-go/tools/clientcmd"
	clientcmdapi "k8s.io/client-go/tools/clientcmd/api"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/manager"
)

func readLease(t *testing.T, name string) *coordinationv1.Lease {
	t.Helper()
	l := &coordinationv1.Lease{}
	must(t, live.Get(t.Context(), client.ObjectKey{Namespace: "default", Name: name}, l))
	return l
}

// A leader that stops releases its lease, so the next replica takes over before the lease would
// expire. Their runnables never run at the same time.
func TestTwoManagersTakeTurns(t *testing.T) {
	t.Parallel()
	const handovers = 4
	detector, lease := &overlapDetector{t: t}, uniqueName("turns")
	leader := startReplica(t, config, electionOptions(lease), detector.runnable("0"))
	leader.awaitElection(t, timeout)

	for turn := range handovers {
		next := startReplica(t, config, electionOptions(lease), detector.runnable(fmt.Sprint(turn+1)))
		time.Sleep(2 * retryPeriod) // lets it try to get the lease
		next.mustNotLead(t)

		must(t, leader.stop())
		stopped := time.Now()

		took := next.awaitElection(t, timeout).Sub(stopped)
		if limit := leaseDuration - time.Second; took > limit {
			t.Errorf("handover %d took %s, want at most %s", turn, took, limit)
		}
		leader = next
	}

	must(t, leader.stop())
	final := readLease(t, lease).Spec
	expect.Equal(t, "holder of the lease", *final.HolderIdentity, "")
	expect.Equal(t, "transitions of the lease", *final.LeaseTransitions, handovers)
}

// runReplica is the main function of the process that TestKilledLeader starts and kills.
func runReplica(kubeconfig string) {
	c, err := clientcmd.BuildConfigFromFlags("", kubeconfig)
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	m, err := manager.New(c, electionOptions("killed"))
	if err == nil {
		err = m.Start(context.Background())
	}
	fmt.Fprintln(os.Stderr, err)
	os.Exit(1)
}

// writeKubeconfig writes the test server's configuration to a file, and returns its path.
func writeKubeconfig(t *testing.T) string {
	t.Helper()
	k := clientcmdapi.NewConfig()
	k.Clusters["x"] = &clientcmdapi.Cluster{Server: config.Host, CertificateAuthorityData: config.CAData}
	k.AuthInfos["x"] = &clientcmdapi.AuthInfo{
		Token:                 config.BearerToken,
		ClientCertificateData: config.CertData,
		ClientKeyData:         config.KeyData,
	}
	k.Contexts["x"] = &clientcmdapi.Context{Cluster: "x", AuthInfo: "x"}
	k.CurrentContext = "x"
	file := filepath.Join(t.TempDir(), "kubeconfig")
	must(t, clientcmd.WriteToFile(*k, file))
	return file
}

// A killed leader cannot release its lease. The next replica must wait until that has expired, and
// not much longer.
func TestKilledLeader(t *testing.T) {
	t.Parallel()
	self, err := os.Executable()
	must(t, err)
	leader := exec.Command(self)
	leader.Env = append(os.Environ(), asReplica+"="+writeKubeconfig(t))
	leader.Stderr = os.Stderr
	must(t, leader.Start())
	defer func() { _ = leader.Process.Kill() }()
	eventually(t, timeout, "the other process leads", func() bool {
		l := &coordinationv1.Lease{}
		err := live.Get(t.Context(), client.ObjectKey{Namespace: "default", Name: "killed"}, l)
		return err == nil && *l.Spec.HolderIdentity != ""
	})

	// While the leader renews its lease, it keeps it for longer than one lease duration.
	next := startReplica(t, config, electionOptions("killed"))
	time.Sleep(leaseDuration + time.Second)
	next.mustNotLead(t)

	must(t, leader.Process.Kill())
	_ = leader.Wait() // it reports the signal

	renewed := readLease(t, "killed").Spec.RenewTime.Time
	waited := next.awaitElection(t, timeout).Sub(renewed)
	if waited < leaseDuration || waited > 2*leaseDuration {
		t.Errorf("elected %s after the last renewal, want a little more than %s", waited, leaseDuration)
	}
	must(t, next.stop())
}

// overlapDetector fails the test if two of its runnables run at the same time.
type overlapDetector struct {
	t       *testing.T
	mu      sync.Mutex
	running string // the name of the runnable, or "" if none runs
}

func (d *overlapDetector) runnable(name string) manager.Runnable {
	return manager.RunnableFunc(func(ctx context.Context) error {
		d.handOver("", name)
		<-ctx.Done()
		d.handOver(name, "")
		return nil
	})
}

func (d *overlapDetector) handOver(from, to string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.running != from {
		d.t.Errorf("%q is running, want %q before %q", d.running, from, to)
	}
	d.running = to
}
