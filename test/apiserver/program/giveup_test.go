// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package program_test

import (
	"bytes"
	"context"
	"errors"
	"net"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/go-logr/logr"
	"k8s.io/client-go/rest"
	"k8s.io/klog/v2"

	"github.com/wherry-dev/wherry/test/apiserver/controllers"
	"github.com/wherry-dev/wherry/test/apiserver/server"
	"github.com/wherry-dev/wherry/test/apiserver/storage/file"
)

// TestControllersOfADeadServer starts each controller with a server that has stopped. This happens if Start is cancelled at its
// very end. The namespace controller of Kubernetes then tries to exit the process.
func TestControllersOfADeadServer(t *testing.T) {
	l, err := net.Listen("tcp4", "127.0.0.1:0")
	must(t, err, l.Close())
	for _, name := range controllers.Names() {
		t.Run(name, func(t *testing.T) {
			set, err := controllers.Start(t.Context(), &rest.Config{Host: "http://" + l.Addr().String()}, name)
			set.Stop()
			if name == controllers.Namespaces && (err == nil || !strings.Contains(err.Error(), "controller "+name)) {
				t.Errorf("%v; want an error with the name of the controller", err)
			}
		})
	}
}

// TestControllersOfASilentServer cancels the start of controllers whose server accepts connections but does not respond.
func TestControllersOfASilentServer(t *testing.T) {
	l, err := net.Listen("tcp4", "127.0.0.1:0")
	must(t, err)
	defer l.Close()
	why := errors.New("enough")
	ctx, cancel := context.WithCancelCause(t.Context())
	time.AfterFunc(200*time.Millisecond, func() { cancel(why) })
	begun := time.Now()
	set, err := controllers.Start(ctx, &rest.Config{Host: "http://" + l.Addr().String()}, controllers.Names()...)
	set.Stop()
	if !errors.Is(err, why) {
		t.Errorf("%v; want the context's cause", err)
	}
	if took := time.Since(begun); took > busy*stopLimit {
		t.Errorf("it took %v to give up", took)
	}
}

// quitter is a logger that exits the process at a line with a certain text, as Kubernetes does after fatal errors.
type quitter struct{ at string }

func (quitter) Init(logr.RuntimeInfo)            {}
func (quitter) Enabled(level int) bool           { return level == 0 }
func (quitter) Error(error, string, ...any)      {}
func (q quitter) WithValues(...any) logr.LogSink { return q }
func (q quitter) WithName(string) logr.LogSink   { return q }
func (q quitter) Info(_ int, line string, _ ...any) {
	if strings.Contains(line, q.at) {
		klog.OsExit(1)
	}
}

// TestGivingUpIsAnError checks that Start returns an error if Kubernetes tries to exit the process during the start. It must not
// exit the process or end the caller's goroutine.
func TestGivingUpIsAnError(t *testing.T) {
	serve(t).Stop() // from now on, the server handles klog's exit
	klog.SetLogger(logr.New(quitter{"Adding GroupVersion"}))
	t.Cleanup(server.Quiet)
	var err error
	returned, ended := false, make(chan struct{})
	go func() {
		defer close(ended)
		_, err = server.Start(t.Context(), server.Options{Storage: file.Memory})
		returned = true
	}()
	<-ended
	if !returned {
		t.Fatal("Start ended the caller's goroutine")
	}
	if err == nil || !strings.Contains(err.Error(), "gave up") {
		t.Errorf("%v; want an error that kube-apiserver gave up", err)
	}
}

// never is a flag with which a server never becomes ready, because it waits for a kind that is not served.
const never = "runtime-config=node.k8s.io/v1=false"

// patiently calls check with a limit of 3 seconds, and doubles the limit after each failure, because the speed of the machine
// varies.
func patiently(t *testing.T, check func(limit time.Duration) string) {
	t.Helper()
	for limit := 3 * time.Second; ; limit *= 2 {
		why := check(limit)
		if why == "" {
			return
		}
		if limit > startLimit {
			t.Fatal(why)
		}
	}
}

// TestStartSaysWhatItWaitsFor cancels the start of a server that never becomes ready.
func TestStartSaysWhatItWaitsFor(t *testing.T) {
	patiently(t, func(limit time.Duration) string {
		why := errors.New("enough")
		ctx, cancel := context.WithTimeoutCause(t.Context(), limit, why)
		defer cancel()
		s, err := server.Start(ctx, server.Options{Storage: file.Memory, Flags: []string{never}})
		if err == nil {
			t.Fatal("it is ready", s.Stop())
		}
		if !errors.Is(err, why) || !strings.Contains(err.Error(), "informer-sync") {
			return err.Error() + "; want the context's cause and the check that fails"
		}
		return ""
	})
}

// TestProgramSaysWhatItWaitsFor does the same with the program. It must exit with status 0, because it was asked to stop.
func TestProgramSaysWhatItWaitsFor(t *testing.T) {
	patiently(t, func(limit time.Duration) string {
		cmd := command(t, "--storage", "memory", "--exit-on-stdin-eof", "--apiserver-flag", never)
		var stderr bytes.Buffer
		cmd.Stderr = &stderr
		stdin, err := cmd.StdinPipe()
		must(t, err, cmd.Start())
		time.AfterFunc(limit, func() { _ = stdin.Close() })
		if err := cmd.Wait(); err != nil {
			t.Errorf("%v; want status 0", err)
		}
		line := stderr.String()
		if !strings.Contains(line, "standard input has ended") || strings.Count(line, "\n") != 1 {
			t.Errorf("the output is %q; want a line with the reason for the stop", line)
		}
		if !strings.Contains(line, "informer-sync") {
			return "it does not say which check fails: " + line
		}
		return ""
	})
}

// TestQuitPrintsStackTraces sends SIGQUIT to a running program. The last part of its output must contain our own code.
func TestQuitPrintsStackTraces(t *testing.T) {
	p := start(t, "--storage", "memory")
	must(t, p.cmd.Process.Signal(syscall.SIGQUIT))
	if status := p.wait(t); status != 128+int(syscall.SIGQUIT) {
		t.Errorf("exit status %d", status)
	}
	said := p.stderr.String()
	const kept = 16 << 10 // envtest keeps this much
	if tail := said[max(0, len(said)-kept):]; !strings.Contains(tail, "< program.serve:") || !strings.Contains(said, "< cache.") {
		t.Errorf("the end of the output: %s", tail)
	}
}
