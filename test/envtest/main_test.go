// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package envtest_test

import (
	"fmt"
	"io"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/go-logr/logr/funcr"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"

	"github.com/wherry-dev/wherry/client/log"
	"github.com/wherry-dev/wherry/test/envtest"
)

// pretend is the variable that makes this test binary act as a broken API server, as kubectl, as etcd or kube-apiserver, or as a
// test that is killed.
const pretend = "WHERRY_TEST_PRETEND"

// asBinary runs this binary as etcd or kube-apiserver, on systems with signals.
var asBinary func()

func TestMain(m *testing.M) {
	log.SetLogger(funcr.New(logged.add, funcr.Options{}))
	switch os.Getenv(pretend) {
	case "":
		// A busy machine needs more time to start a server.
		_ = os.Setenv("KUBEBUILDER_CONTROLPLANE_START_TIMEOUT", "2m")
		os.Exit(m.Run())
	case "garbage":
		fmt.Println("hello")
		_, _ = io.Copy(io.Discard, os.Stdin)
	case "mute":
		_, _ = io.Copy(io.Discard, os.Stdin)
	case "late":
		_, _ = io.Copy(io.Discard, os.Stdin)
		fmt.Fprintln(os.Stderr, "waiting for storage")
	case "stuck":
		fmt.Fprintln(os.Stderr, "never mind")
		select {}
	case "dead":
		fmt.Fprintln(os.Stderr, "no room on this disk")
		os.Exit(3)
	case "orphan":
		_ = os.Unsetenv(pretend)
		if os.Getenv("KUBEBUILDER_ASSETS") != "" {
			_ = os.Setenv(pretend, "binary")
		}
		env := &envtest.Environment{}
		cfg, err := env.Start()
		if err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(1)
		}
		fmt.Println(cfg.Host)
		select {} // until it is killed
	case "binary":
		asBinary()
	case "kubectl":
		fmt.Print(strings.Join(os.Args[1:], " "))
		if len(os.Args) > 2 && os.Args[2] == "fail" {
			fmt.Fprint(os.Stderr, "as texts")
			os.Exit(7)
		}
	}
}

// self returns the path of this test binary.
func self(t *testing.T) string {
	t.Helper()
	path, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	return path
}

// lines collects log messages.
type lines struct {
	mu  sync.Mutex
	all []string
}

var logged lines

func (l *lines) add(prefix, args string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.all = append(l.all, prefix+" "+args)
}

// since returns the messages with a text that were logged after the first n.
func (l *lines) since(n int, text string) []string {
	l.mu.Lock()
	defer l.mu.Unlock()
	var out []string
	for _, line := range l.all[n:] {
		if strings.Contains(line, text) {
			out = append(out, line)
		}
	}
	return out
}

func (l *lines) len() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return len(l.all)
}

// start starts an environment and stops it when the test ends.
func start(t *testing.T, env *envtest.Environment) *rest.Config {
	t.Helper()
	cfg, err := env.Start()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := env.Stop(); err != nil {
			t.Error(err)
		}
	})
	return cfg
}

func clientset(t *testing.T, cfg *rest.Config) *kubernetes.Clientset {
	t.Helper()
	c, err := kubernetes.NewForConfig(cfg)
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// timeout is the time limit for everything, on a busy machine.
const timeout = time.Minute

// eventually waits until check returns nil.
func eventually(t *testing.T, what string, check func() error) {
	t.Helper()
	tick := time.NewTicker(20 * time.Millisecond)
	defer tick.Stop()
	for end := time.Now().Add(timeout); ; <-tick.C {
		err := check()
		if err == nil {
			return
		}
		if time.Now().After(end) {
			t.Fatalf("not after %s: %s: %v", timeout, what, err)
		}
	}
}

// says checks that an error contains all texts in want.
func says(t *testing.T, err error, want ...string) {
	t.Helper()
	if err == nil {
		t.Fatalf("no error; want one with %q", want)
	}
	for _, w := range want {
		if !strings.Contains(err.Error(), w) {
			t.Errorf("error %q does not contain %q", err, w)
		}
	}
}

// slowStart is the time limit in tests that wait for its end, and need a process to have started by then.
const slowStart = 15 * time.Second
