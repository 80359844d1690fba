// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package stock_test runs Wherry beside controller-runtime while a stock kube-apiserver and its etcd fail. Use make test-stock.
package stock_test

import (
	"errors"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"
	upstreamlog "sigs.k8s.io/controller-runtime/pkg/log"

	"github.com/wherry-dev/wherry/client/log"
	"github.com/wherry-dev/wherry/client/log/zap"
	"github.com/wherry-dev/wherry/test/envtest"
)

const (
	// limit is the time limit of every wait. A reflector may back off for a minute, twice.
	limit = 150 * time.Second
	// namespace contains the objects of all scenarios.
	namespace = "default"
)

func TestMain(m *testing.M) {
	log.SetLogger(zap.New().WithName("wherry"))
	upstreamlog.SetLogger(zap.New().WithName("upstream"))
	m.Run()
}

// starting is held while a server starts. Starts side by side would lengthen each outage, and with it the reflectors' back-off.
var starting sync.Mutex

// plane is an etcd and a kube-apiserver. They keep their data, address and users when they restart.
type plane struct {
	envtest.ControlPlane
	t      *testing.T
	admin  *envtest.AuthenticatedUser
	config *rest.Config
	direct kubernetes.Interface // belongs to neither library
}

// newPlane makes the test parallel and starts its servers. Flags have the form name=value.
func newPlane(t *testing.T, flags ...string) *plane {
	t.Helper()
	if os.Getenv("WHERRY_STOCK_SCENARIOS") == "" {
		t.Skip("needs a stock kube-apiserver and etcd: run make test-stock")
	}
	t.Parallel()
	p := &plane{t: t}
	p.Etcd = &envtest.Etcd{DataDir: t.TempDir(), StartTimeout: limit, StopTimeout: limit}
	p.APIServer = &envtest.APIServer{CertDir: t.TempDir(), StartTimeout: limit, StopTimeout: limit}
	for _, flag := range flags {
		name, value, _ := strings.Cut(flag, "=")
		p.APIServer.Configure().Set(name, value)
	}
	starting.Lock()
	defer starting.Unlock()
	must(t, p.Start())
	t.Cleanup(func() { must(t, p.Stop()) })
	var err error
	p.admin, err = p.AddUser(envtest.User{Name: "admin", Groups: []string{"system:masters"}}, &rest.Config{QPS: -1})
	must(t, err)
	p.config = p.admin.Config()
	p.direct = kubernetes.NewForConfigOrDie(p.config)
	eventually(t, func() error {
		return p.direct.CoreV1().RESTClient().Get().Resource("namespaces").Name(namespace).Do(t.Context()).Error()
	})
	return p
}

// configFor returns the administrator's config for another address.
func (p *plane) configFor(address string) *rest.Config {
	config := rest.CopyConfig(p.config)
	config.Host = "https://" + address
	return config
}

// addServer starts a second kube-apiserver on the same etcd, and points direct at it.
func (p *plane) addServer() *envtest.APIServer {
	s := &envtest.APIServer{CertDir: p.APIServer.CertDir, EtcdURL: p.Etcd.URL, StartTimeout: limit, StopTimeout: limit}
	s.Authn = p.APIServer.Authn
	starting.Lock()
	defer starting.Unlock()
	must(p.t, s.Start())
	p.t.Cleanup(func() { must(p.t, s.Stop()) })
	p.direct = kubernetes.NewForConfigOrDie(p.configFor(s.HostPort()))
	return s
}

// restartServer restarts kube-apiserver, and returns when the outage began.
func (p *plane) restartServer() time.Time {
	starting.Lock()
	defer starting.Unlock()
	begun := time.Now()
	must(p.t, p.APIServer.Stop(), p.APIServer.Start())
	return begun
}

// whileStopped calls do while neither kube-apiserver nor etcd runs.
func (p *plane) whileStopped(do func()) {
	starting.Lock()
	defer starting.Unlock()
	must(p.t, p.Stop())
	do()
	must(p.t, p.Start())
}

func must(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

func errorOf[T any](_ T, err error) error { return err }

// eventually calls check until it returns nil.
func eventually(t *testing.T, check func() error) {
	t.Helper()
	for begun := time.Now(); ; time.Sleep(100 * time.Millisecond) {
		err := check()
		if err == nil {
			return
		}
		if time.Since(begun) > limit {
			t.Fatalf("after %v: %v", limit, err)
		}
	}
}

// A reflector doubles its delay after each attempt, and jitter stretches each delay by up to as much again. So two reflectors can
// differ by these factors, counted from the start of an outage.
const (
	sameAttempts   = 2
	oneMoreAttempt = 4
)

// noLater fails if Wherry took longer than jitter and a busy machine explain.
func noLater(t *testing.T, what string, ours, theirs time.Duration, jitter int) {
	t.Helper()
	const busy = 5 * time.Second
	t.Logf("%s: %s after %.1f s, and %.1f s with controller-runtime", t.Name(), what, ours.Seconds(), theirs.Seconds())
	if ours > time.Duration(jitter)*theirs+busy {
		t.Errorf("%s later than the reflector's jitter explains", what)
	}
}
