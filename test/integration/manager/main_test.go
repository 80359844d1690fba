// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package manager_test runs managers against the embedded API server.
package manager_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/go-logr/logr"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/rest"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/log"
	"github.com/wherry-dev/wherry/manager"
	metricsserver "github.com/wherry-dev/wherry/manager/metrics/server"
	"github.com/wherry-dev/wherry/test/envtest"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

// asReplica is the environment variable that makes this test binary run a replica, which a test can kill.
const asReplica = "WHERRY_TEST_REPLICA_OF"

// The timing of all elections is about two thirds of the default, which is enough for a busy machine.
const (
	leaseDuration = 10 * time.Second
	renewDeadline = 7 * time.Second
	retryPeriod   = 400 * time.Millisecond
)

// timeout is the time limit for everything but the start of a server.
const timeout = time.Minute

var (
	config *rest.Config // has all permissions
	live   client.Client
)

func TestMain(m *testing.M) {
	log.SetLogger(logr.Discard())
	if kubeconfig := os.Getenv(asReplica); kubeconfig != "" {
		runReplica(kubeconfig)
		return
	}
	os.Exit(run(m))
}

func run(m *testing.M) int {
	return harness.Run(m, &envtest.Environment{}, func(admin *rest.Config) (err error) {
		config = admin
		live, err = client.New(config, client.Options{})
		return err
	})
}

// options returns the options of a replica that uses this lease.
func options(lease string) manager.Options {
	lasts, renews, retries := leaseDuration, renewDeadline, retryPeriod
	return manager.Options{
		Metrics:        metricsserver.Options{BindAddress: "0"},
		LeaderElection: true, LeaderElectionID: lease, LeaderElectionNamespace: "default", LeaderElectionReleaseOnCancel: true,
		LeaseDuration: &lasts, RenewDeadline: &renews, RetryPeriod: &retries,
	}
}

// replica is a running manager.
type replica struct {
	manager.Manager
	cancel context.CancelFunc
	ended  chan error
}

func start(t *testing.T, config *rest.Config, o manager.Options, runnables ...manager.Runnable) *replica {
	t.Helper()
	m, err := manager.New(config, o)
	if err != nil {
		t.Fatal(err)
	}
	for _, r := range runnables {
		if err := m.Add(r); err != nil {
			t.Fatal(err)
		}
	}
	ctx, cancel := context.WithCancel(t.Context())
	r := &replica{m, cancel, make(chan error, 1)}
	go func() { r.ended <- m.Start(ctx) }()
	t.Cleanup(cancel)
	return r
}

// stop stops the replica and returns Start's error.
func (r *replica) stop() error {
	r.cancel()
	return <-r.ended
}

// awaitElection waits until r is the leader, and returns when that was.
func (r *replica) awaitElection(t *testing.T, limit time.Duration) time.Time {
	t.Helper()
	select {
	case <-r.Elected():
		return time.Now()
	case err := <-r.ended:
		t.Fatalf("ended before it was elected: %v", err)
	case <-time.After(limit):
		t.Fatalf("not elected after %s", limit)
	}
	return time.Time{}
}

var eventually = harness.Within

// freeAddress returns a free loopback address. Its port is not in the range that operating systems assign automatically, so it
// stays free.
func freeAddress(t *testing.T) string {
	t.Helper()
	var err error
	for range 20 {
		address := net.JoinHostPort("127.0.0.1", strconv.Itoa(20000+rand.IntN(10000)))
		var free net.Listener
		if free, err = net.Listen("tcp", address); err == nil {
			_ = free.Close()
			return address
		}
	}
	t.Fatal(err)
	return ""
}

// uses is the number of names that unique has returned.
var uses atomic.Int64

// unique returns a name that was not used before, not even by another run of the test.
func unique(name string) string { return fmt.Sprint(name, "-", uses.Add(1)) }

// configMap returns a ConfigMap in the default namespace.
func configMap(name string) *corev1.ConfigMap {
	return &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: name}}
}

// exclusive fails the test if two of its runnables run at the same time.
type exclusive struct {
	t  *testing.T
	mu sync.Mutex
	by string
}

func (a *exclusive) as(name string) manager.Runnable {
	return manager.RunnableFunc(func(ctx context.Context) error {
		a.set("", name)
		<-ctx.Done()
		a.set(name, "")
		return nil
	})
}

func (a *exclusive) set(from, to string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.by != from {
		a.t.Errorf("%q is running, want %q before %q", a.by, from, to)
	}
	a.by = to
}
