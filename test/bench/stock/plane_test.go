// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package stock_test runs Wherry beside controller-runtime while a stock (unmodified)
// kube-apiserver and its etcd fail.
//
// Each test starts its own servers, connects both libraries, and causes one kind of outage.
// Afterwards Wherry must agree with what a plain clientset reads, and must not have recovered much
// later than controller-runtime. There are no recorded results. To add a scenario, write a test
// that calls startParallelControlPlane. To repeat one and see both recovery times:
//
//	make test-stock PKG=./test/bench/stock RUN=TestRestart TEST_FLAGS=-v
package stock_test

import (
	"errors"
	"strings"
	"sync"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"
	upstreamlog "sigs.k8s.io/controller-runtime/pkg/log"

	"github.com/wherry-dev/wherry/client/log"
	"github.com/wherry-dev/wherry/client/log/zap"
	"github.com/wherry-dev/wherry/test/envtest"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

const (
	// waitLimit is the time limit of every wait. A reflector may back off for a minute, twice.
	waitLimit = 150 * time.Second
	// namespace contains the objects of all scenarios.
	namespace = "default"
)

func TestMain(m *testing.M) {
	log.SetLogger(zap.New().WithName("wherry"))
	upstreamlog.SetLogger(zap.New().WithName("upstream"))
	m.Run()
}

// serverStartMu lets only one server start at a time. Concurrent starts would lengthen each outage,
// and with it the reflectors' back-off.
var serverStartMu sync.Mutex

// controlPlane is an etcd and a kube-apiserver. They keep their data, address and users when they
// restart.
type controlPlane struct {
	envtest.ControlPlane
	t         *testing.T
	admin     *envtest.AuthenticatedUser
	config    *rest.Config         // authenticates as admin
	clientset kubernetes.Interface // bypasses both libraries and any proxy
}

// startParallelControlPlane marks the test as parallel and runs a control plane until it ends. The
// flags are for kube-apiserver, and have the form name=value.
func startParallelControlPlane(t *testing.T, flags ...string) *controlPlane {
	t.Helper()
	if !harness.IsStock() {
		t.Skip("needs a stock kube-apiserver and etcd: run make test-stock")
	}
	t.Parallel()

	p := &controlPlane{t: t}
	p.Etcd = &envtest.Etcd{DataDir: t.TempDir(), StartTimeout: waitLimit, StopTimeout: waitLimit}
	p.APIServer = &envtest.APIServer{CertDir: t.TempDir(), StartTimeout: waitLimit, StopTimeout: waitLimit}
	for _, flag := range flags {
		name, value, _ := strings.Cut(flag, "=")
		p.APIServer.Configure().Set(name, value)
	}

	serverStartMu.Lock()
	defer serverStartMu.Unlock()
	must(t, p.Start())
	t.Cleanup(func() { must(t, p.Stop()) })

	noRateLimit := &rest.Config{QPS: -1}
	admin, err := p.AddUser(envtest.User{Name: "admin", Groups: []string{"system:masters"}}, noRateLimit)
	must(t, err)
	p.admin, p.config = admin, admin.Config()
	p.clientset = kubernetes.NewForConfigOrDie(p.config)

	// The server creates the default namespace in the background.
	eventually(t, func() error {
		_, err := p.clientset.CoreV1().Namespaces().Get(t.Context(), namespace, metav1.GetOptions{})
		return err
	})
	return p
}

// configFor returns the administrator's config for another address.
func (p *controlPlane) configFor(address string) *rest.Config {
	config := rest.CopyConfig(p.config)
	config.Host = "https://" + address
	return config
}

// addServer starts a second kube-apiserver on the same etcd. The clientset switches to it, so that
// the test can stop the first one.
func (p *controlPlane) addServer() *envtest.APIServer {
	server := &envtest.APIServer{
		CertDir:      p.APIServer.CertDir,
		EtcdURL:      p.Etcd.URL,
		StartTimeout: waitLimit,
		StopTimeout:  waitLimit,
	}
	server.Authn = p.APIServer.Authn

	serverStartMu.Lock()
	defer serverStartMu.Unlock()
	must(p.t, server.Start())
	p.t.Cleanup(func() { must(p.t, server.Stop()) })

	p.clientset = kubernetes.NewForConfigOrDie(p.configFor(server.HostPort()))
	return server
}

// restartServer restarts kube-apiserver, and returns when the outage began.
func (p *controlPlane) restartServer() time.Time {
	serverStartMu.Lock()
	defer serverStartMu.Unlock()
	begun := time.Now()
	must(p.t, p.APIServer.Stop(), p.APIServer.Start())
	return begun
}

// whileStopped calls do while neither kube-apiserver nor etcd runs.
func (p *controlPlane) whileStopped(do func()) {
	serverStartMu.Lock()
	defer serverStartMu.Unlock()
	must(p.t, p.Stop())
	do()
	must(p.t, p.Start())
}

// must stops the test if any of errs is not nil.
func must(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

// eventually calls check until it returns nil.
func eventually(t *testing.T, check func() error) {
	t.Helper()
	for begun := time.Now(); ; time.Sleep(100 * time.Millisecond) {
		err := check()
		if err == nil {
			return
		}
		if time.Since(begun) > waitLimit {
			t.Fatalf("after %v: %v", waitLimit, err)
		}
	}
}

// A reflector doubles its delay after each attempt, and jitter can double each delay again. So the
// recovery times of two correct reflectors can differ by these factors.
const (
	factorSameAttempts   = 2 // both reconnect with the same attempt
	factorOneMoreAttempt = 4 // one of them just misses the end of the outage
)

// expectNotSlower fails the test if Wherry took more than factor times as long as
// controller-runtime. Both durations count from the start of the outage.
func expectNotSlower(t *testing.T, what string, wherryTime, upstreamTime time.Duration, factor int) {
	t.Helper()
	t.Logf("%s: %s after %.1f s, and %.1f s with controller-runtime",
		t.Name(), what, wherryTime.Seconds(), upstreamTime.Seconds())

	const busyMachineMargin = 5 * time.Second
	if limit := time.Duration(factor)*upstreamTime + busyMachineMargin; wherryTime > limit {
		t.Errorf("%s after %v, want at most %v", what, wherryTime, limit)
	}
}
