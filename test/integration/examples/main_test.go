// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package examples_test builds the example programs and runs them on a real API server.
package examples_test

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/go-logr/logr"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"
	clientcmdapi "k8s.io/client-go/tools/clientcmd/api"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/log"
	"github.com/wherry-dev/wherry/test/envtest"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

const (
	// timeout is the time in which a program or the cluster must reach an expected state.
	timeout = time.Minute
	// pollInterval is the time between two checks.
	pollInterval = 50 * time.Millisecond
)

var (
	config     *rest.Config // has all permissions
	live       client.Client
	received   = &warnings{} // the warnings of the API server
	kubeconfig string
	binaries   string // the folder with the programs
)

func TestMain(m *testing.M) {
	log.SetLogger(logr.Discard())
	os.Exit(run(m))
}

func run(m *testing.M) int {
	fail := func(err error) int {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	folder, err := os.MkdirTemp("", "wherry-examples-")
	if err != nil {
		return fail(err)
	}
	defer os.RemoveAll(folder)
	binaries, kubeconfig = folder, filepath.Join(folder, "kubeconfig")
	build := exec.Command("go", "build", "-ldflags=-s -w", "-o", folder, "github.com/wherry-dev/wherry/examples/replicaset")
	build.Stderr = os.Stderr
	if err := build.Run(); err != nil {
		return fail(fmt.Errorf("build the example: %w", err))
	}
	return harness.Run(m, &envtest.Environment{}, func(admin *rest.Config) error {
		config = admin
		return errors.Join(writeKubeconfig(), makeClient())
	})
}

func writeKubeconfig() error {
	k := clientcmdapi.NewConfig()
	k.Clusters["x"] = &clientcmdapi.Cluster{Server: config.Host, CertificateAuthorityData: config.CAData}
	k.AuthInfos["x"] = &clientcmdapi.AuthInfo{Token: config.BearerToken, ClientCertificateData: config.CertData, ClientKeyData: config.KeyData}
	k.Contexts["x"] = &clientcmdapi.Context{Cluster: "x", AuthInfo: "x"}
	k.CurrentContext = "x"
	return clientcmd.WriteToFile(*k, kubeconfig)
}

func makeClient() (err error) {
	withWarnings := rest.CopyConfig(config)
	withWarnings.WarningHandler = received
	live, err = client.New(withWarnings, client.Options{})
	return err
}

// warnings contains the warnings of the API server.
type warnings struct {
	mu  sync.Mutex
	all []string
}

func (w *warnings) HandleWarningHeader(_ int, _ string, text string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.all = append(w.all, text)
}

func (w *warnings) take() []string {
	w.mu.Lock()
	defer w.mu.Unlock()
	defer func() { w.all = nil }()
	return w.all
}

// program is a running example.
type program struct {
	*testing.T
	cmd    *exec.Cmd
	said   *safeBuffer
	exited chan struct{} // closed when the program has ended
}

// safeBuffer is a buffer that a process can write while the test reads it.
type safeBuffer struct {
	mu sync.Mutex
	b  bytes.Buffer
}

func (b *safeBuffer) Write(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.b.Write(p)
}

func (b *safeBuffer) String() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.b.String()
}

// start runs an example until it is stopped, or until the test ends.
func start(t *testing.T, name string, args ...string) *program {
	t.Helper()
	return startWith(t, kubeconfig, name, args...)
}

func startWith(t *testing.T, kubeconfig, name string, args ...string) *program {
	t.Helper()
	p := &program{T: t, cmd: exec.Command(filepath.Join(binaries, name), args...), said: &safeBuffer{}, exited: make(chan struct{})}
	p.cmd.Env = append(os.Environ(), "KUBECONFIG="+kubeconfig)
	p.cmd.Stdout, p.cmd.Stderr = p.said, p.said
	if err := p.cmd.Start(); err != nil {
		t.Fatal(err)
	}
	go func() { // ends with the process; kill waits for it
		_ = p.cmd.Wait()
		close(p.exited)
	}()
	t.Cleanup(func() {
		p.kill()
		if t.Failed() {
			t.Logf("output of %s:\n%s", name, p.said)
		}
	})
	return p
}

// interrupt stops the program like Ctrl-C and waits for it. Its exit status must be 0.
func (p *program) interrupt() {
	p.Helper()
	if err := p.cmd.Process.Signal(os.Interrupt); err != nil {
		p.Fatal(err)
	}
	select {
	case <-p.exited:
		if code := p.cmd.ProcessState.ExitCode(); code != 0 {
			p.Errorf("it ended with status %d; output:\n%s", code, p.said)
		}
	case <-time.After(timeout):
		p.Fatalf("it did not end within %v; output:\n%s", timeout, p.said)
	}
}

// kill kills the program if it is still running.
func (p *program) kill() {
	_ = p.cmd.Process.Kill() // it may have ended
	<-p.exited
}

// eventually waits until check returns nil.
func (p *program) eventually(what string, check func() error) {
	p.Helper()
	tick := time.NewTicker(pollInterval)
	defer tick.Stop()
	for end := time.Now().Add(timeout); ; <-tick.C {
		err := check()
		if err == nil {
			return
		}
		select {
		case <-p.exited:
			p.Fatalf("%s: the program ended; output:\n%s", what, p.said)
		default:
		}
		if time.Now().After(end) {
			p.Fatalf("not within %v: %s: %v", timeout, what, err)
		}
	}
}

// awaitReady waits until the readiness probe at address succeeds, and returns its page.
func (p *program) awaitReady(address string) (page string) {
	p.Helper()
	p.eventually("ready", func() error {
		code, body, err := get("http://"+address+"/readyz?verbose", "")
		if err == nil && code != http.StatusOK {
			err = fmt.Errorf("%d: %s", code, body)
		}
		page = body
		return err
	})
	return page
}

// get reads a page with a bearer token, if there is one. It accepts every certificate.
func get(url, token string) (code int, body string, err error) {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return 0, "", err
	}
	if token != "" {
		req.Header.Set("Authorization", "Bearer "+token)
	}
	transport := &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}, DisableKeepAlives: true}
	resp, err := (&http.Client{Transport: transport}).Do(req)
	if err != nil {
		return 0, "", err
	}
	defer resp.Body.Close()
	b, err := io.ReadAll(resp.Body)
	return resp.StatusCode, string(b), err
}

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
