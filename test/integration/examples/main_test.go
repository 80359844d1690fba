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
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/go-logr/logr"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"
	clientcmdapi "k8s.io/client-go/tools/clientcmd/api"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/log"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/test/envtest"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

const (
	// timeout is the time in which a program or the cluster must reach an expected state.
	timeout = time.Minute
	// pollInterval is the time between two checks.
	pollInterval = 50 * time.Millisecond
	// kubeconfigEntry is the name of the cluster, the user and the context in the kubeconfig.
	kubeconfigEntry = "test"
)

var (
	config         *rest.Config  // has all permissions
	live           client.Client // has no cache
	serverWarnings = &warnings{} // the warnings that live has received
	kubeconfig     string        // the path of a kubeconfig with all permissions
	binDir         string        // the directory with the built examples
)

func TestMain(m *testing.M) {
	log.SetLogger(logr.Discard())
	os.Exit(run(m))
}

// run builds the ReplicaSet example, and runs the tests on one shared API server.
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

	binDir, kubeconfig = folder, filepath.Join(folder, "kubeconfig")
	if err := buildExample("replicaset"); err != nil {
		return fail(err)
	}

	return harness.Run(m, &envtest.Environment{}, func(admin *rest.Config) error {
		config = admin
		return errors.Join(writeKubeconfig(), makeClient())
	})
}

// buildExample compiles the program examples/name into binDir.
func buildExample(name string) error {
	mainPackage := "github.com/wherry-dev/wherry/examples/" + name
	build := exec.Command("go", "build", "-ldflags=-s -w", "-o", binDir, mainPackage)
	if output, err := build.CombinedOutput(); err != nil {
		return fmt.Errorf("build %s: %w\n%s", mainPackage, err, output)
	}
	return nil
}

func writeKubeconfig() error {
	file := clientcmdapi.NewConfig()
	file.Clusters[kubeconfigEntry] = &clientcmdapi.Cluster{
		Server:                   config.Host,
		CertificateAuthorityData: config.CAData,
	}
	file.AuthInfos[kubeconfigEntry] = &clientcmdapi.AuthInfo{
		Token:                 config.BearerToken,
		ClientCertificateData: config.CertData,
		ClientKeyData:         config.KeyData,
	}
	file.Contexts[kubeconfigEntry] = &clientcmdapi.Context{Cluster: kubeconfigEntry, AuthInfo: kubeconfigEntry}
	file.CurrentContext = kubeconfigEntry
	return clientcmd.WriteToFile(*file, kubeconfig)
}

func makeClient() (err error) {
	withWarnings := rest.CopyConfig(config)
	withWarnings.WarningHandler = serverWarnings
	live, err = client.New(withWarnings, client.Options{})
	return err
}

// warnings is a rest.WarningHandler that collects the warnings of the API server.
type warnings struct {
	mu  sync.Mutex
	all []string
}

func (w *warnings) HandleWarningHeader(_ int, _ string, text string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.all = append(w.all, text)
}

// take returns the warnings since its last call.
func (w *warnings) take() []string {
	w.mu.Lock()
	defer w.mu.Unlock()
	taken := w.all
	w.all = nil
	return taken
}

// program is a running example.
type program struct {
	*testing.T
	cmd    *exec.Cmd
	output *safeBuffer   // stdout and stderr; logged if the test fails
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

// startExample runs an example until it is stopped, or until the test ends.
func startExample(t *testing.T, name string, args ...string) *program {
	t.Helper()
	return startExampleWithKubeconfig(t, kubeconfig, name, args...)
}

func startExampleWithKubeconfig(t *testing.T, kubeconfig, name string, args ...string) *program {
	t.Helper()
	p := &program{
		T:      t,
		cmd:    exec.Command(filepath.Join(binDir, name), args...),
		output: &safeBuffer{},
		exited: make(chan struct{}),
	}
	p.cmd.Env = append(os.Environ(), "KUBECONFIG="+kubeconfig)
	p.cmd.Stdout, p.cmd.Stderr = p.output, p.output

	harness.Must(t, p.cmd.Start())
	go func() { // ends with the process; kill waits for it
		_ = p.cmd.Wait()
		close(p.exited)
	}()

	t.Cleanup(func() {
		p.kill()
		if t.Failed() {
			t.Logf("output of %s:\n%s", name, p.output)
		}
	})
	return p
}

// stopGracefully stops the program like Ctrl-C and waits for it. Its exit status must be 0.
func (p *program) stopGracefully() {
	p.Helper()
	harness.Must(p, p.cmd.Process.Signal(os.Interrupt))
	expect.Equal(p, "exit code after an interrupt", p.awaitExit(), 0)
}

// awaitExit waits until the program has ended, and returns its exit code.
func (p *program) awaitExit() int {
	p.Helper()
	select {
	case <-p.exited:
	case <-time.After(timeout):
		p.Fatalf("the program did not end within %v", timeout)
	}
	return p.cmd.ProcessState.ExitCode()
}

// kill kills the program if it is still running.
func (p *program) kill() {
	_ = p.cmd.Process.Kill() // it may have ended
	<-p.exited
}

// eventually waits until check returns nil. It fails at once if the program ends before that.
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
			p.Fatalf("%s: the program ended; output:\n%s", what, p.output)
		default:
		}
		if time.Now().After(end) {
			p.Fatalf("not within %v: %s: %v", timeout, what, err)
		}
	}
}

// awaitOutput waits until the program has printed text.
func (p *program) awaitOutput(text string) {
	p.Helper()
	p.eventually("the program's output", func() error {
		if !strings.Contains(p.output.String(), text) {
			return fmt.Errorf("it lacks %q", text)
		}
		return nil
	})
}

// awaitReady waits until the readiness probe at address succeeds, and returns its page.
func (p *program) awaitReady(address string) (page string) {
	p.Helper()
	p.eventually("ready", func() error {
		code, body, err := httpGet("http://"+address+"/readyz?verbose", "")
		if err == nil && code != http.StatusOK {
			err = fmt.Errorf("%d: %s", code, body)
		}
		page = body
		return err
	})
	return page
}

// httpGet reads a page with a bearer token, if there is one. It accepts every certificate.
func httpGet(url, token string) (code int, body string, err error) {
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

// freeAddress returns a free loopback address. Its port is below the range that operating systems
// assign automatically, so it stays free.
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
