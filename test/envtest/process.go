// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package envtest

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"time"

	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"

	"github.com/wherry-dev/wherry/test/internal/deadline"
)

const (
	// defaultTimeout is the default time limit for the start of a process, and for its stop, after which it is killed.
	defaultTimeout = 20 * time.Second
	// probeEvery is the time between two health checks of a real etcd or kube-apiserver, and probeLimit the timeout of a check.
	probeEvery, probeLimit = 50 * time.Millisecond, 5 * time.Second
	// explainLimit is the time in which a process that does not stop must print its stack traces.
	explainLimit = 10 * time.Second
)

// process is a running program: the embedded API server, a real etcd or a real kube-apiserver.
type process struct {
	cmd  *exec.Cmd
	name string
	said *tail
	// end asks the process to stop.
	end func() error
	// exited is closed when the process has ended. err is set before that.
	exited chan struct{}
	err    error
	// killed is true if stop had to kill the process.
	killed bool
}

// startEmbedded starts the program of the embedded server and waits for its ready line. The server stops when its standard input is
// closed, so it does not outlive this process.
func startEmbedded(path string, args []string, stderr io.Writer, limit time.Duration) (*process, *rest.Config, error) {
	p := newProcess("the API server", path, args)
	p.cmd.Stderr = tee(p.said, stderr)
	stdin, err := p.cmd.StdinPipe()
	if err != nil {
		return nil, nil, err
	}
	p.end = stdin.Close
	// The pipe of StdoutPipe cannot be used: Wait would close it while it is still read.
	stdout, printed, err := os.Pipe()
	if err != nil {
		return nil, nil, err
	}
	defer stdout.Close()
	p.cmd.Stdout = printed
	err = p.start()
	printed.Close()
	if err != nil {
		return nil, nil, err
	}
	admin, err := p.awaitReadyLine(stdout, limit)
	return p, admin, err // also after an error, the caller must stop the process
}

// startBinary starts a real etcd or kube-apiserver.
func startBinary(path string, args []string, stdout, stderr io.Writer) (*process, error) {
	p := newProcess(filepath.Base(path), path, args)
	p.cmd.Stdout, p.cmd.Stderr = tee(p.said, stdout), tee(p.said, stderr)
	p.end = p.interrupt
	endWithParent(p.cmd)
	if err := p.start(); err != nil {
		return nil, err
	}
	return p, nil
}

func newProcess(name, path string, args []string) *process {
	return &process{cmd: exec.Command(path, args...), name: name, said: &tail{}, exited: make(chan struct{})}
}

// tee returns a writer to t, and also to w unless it is nil.
func tee(t *tail, w io.Writer) io.Writer {
	if w == nil {
		return t
	}
	return io.MultiWriter(t, w)
}

// start starts the process, and a goroutine that waits for it. stop waits for that goroutine.
func (p *process) start() error {
	started := make(chan error)
	go func() {
		// With endWithParent, the system kills the process when the thread that started it ends.
		runtime.LockOSThread()
		defer runtime.UnlockOSThread()
		err := p.cmd.Start()
		started <- err
		if err == nil {
			p.err = p.cmd.Wait()
			close(p.exited)
		}
	}()
	if err := <-started; err != nil {
		return fmt.Errorf("start %s: %w", p.name, err)
	}
	return nil
}

// awaitReadyLine reads the ready line of the embedded server, which contains the administrator's kubeconfig.
func (p *process) awaitReadyLine(stdout *os.File, limit time.Duration) (*rest.Config, error) {
	limit = deadline.Limit(limit)
	if err := stdout.SetReadDeadline(time.Now().Add(limit)); err != nil {
		return nil, err
	}
	line, err := bufio.NewReader(stdout).ReadBytes('\n')
	switch {
	case errors.Is(err, os.ErrDeadlineExceeded):
		return nil, deadline.Explain(p.late(limit))
	case err != nil:
		<-p.exited // it has closed its output, so it is exiting
		return nil, p.early()
	}
	var ready struct {
		Kubeconfig string `json:"kubeconfig"`
	}
	if err := json.Unmarshal(line, &ready); err != nil || ready.Kubeconfig == "" {
		return nil, fmt.Errorf("the API server's ready line is invalid, maybe because %s has another version. It printed: %s", p.cmd.Path, strings.TrimSpace(string(line)))
	}
	cfg, err := clientcmd.RESTConfigFromKubeConfig([]byte(ready.Kubeconfig))
	if err != nil {
		return nil, fmt.Errorf("the API server's kubeconfig: %w", err)
	}
	return cfg, nil
}

// await calls healthy until it returns nil.
func (p *process) await(healthy func(context.Context) error, limit time.Duration) error {
	limit = deadline.Limit(limit)
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	go func() {
		select {
		case <-p.exited:
			cancel()
		case <-ctx.Done():
		}
	}()
	err := poll(ctx, probeEvery, func() error { return healthy(ctx) })
	select {
	case <-p.exited:
		return p.early()
	default:
	}
	if err != nil {
		return errors.Join(p.late(limit), err)
	}
	return nil
}

func (p *process) late(limit time.Duration) error { return &lateError{p, limit} }

// lateError is returned if a process was not ready in time. Its text is created after the process was stopped, and then contains
// the complete output.
type lateError struct {
	process *process
	limit   time.Duration
}

func (e *lateError) Error() string {
	text := fmt.Sprintf("%s was not ready within %v%s", e.process.name, e.limit, e.process.used())
	if e.process.killed {
		return text // the error of stop contains the output and the stack traces
	}
	return fmt.Sprintf("%s; output:\n%s", text, e.process.said)
}

// used returns the CPU time of a process that has ended. A short time means that the machine was busy, not that the process was
// stuck.
func (p *process) used() string {
	select {
	case <-p.exited:
		state := p.cmd.ProcessState
		return fmt.Sprintf(" and used %v of CPU time", (state.UserTime() + state.SystemTime()).Round(time.Millisecond))
	default:
		return ""
	}
}

func (p *process) early() error {
	return fmt.Errorf("%s ended before it was ready (%w); output:\n%s", p.name, p.err, p.said)
}

// probe checks a health endpoint once.
func probe(ctx context.Context, c *http.Client, u *url.URL) error {
	ctx, cancel := context.WithTimeout(ctx, probeLimit)
	defer cancel()
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, u.String(), nil)
	if err != nil {
		return err
	}
	answer, err := c.Do(r)
	if err != nil {
		return err
	}
	defer answer.Body.Close()
	if answer.StatusCode != http.StatusOK {
		body, _ := io.ReadAll(io.LimitReader(answer.Body, tailBytes)) // it is only part of the error text
		return fmt.Errorf("%s answers %s: %s", u, answer.Status, body)
	}
	return nil
}

// stop asks the process to stop and waits for it. After limit, it makes the process print its stack traces and kills it.
func (p *process) stop(limit time.Duration) error {
	limit = deadline.Grace(limit)
	_ = p.end() // it may have ended already
	select {
	case <-p.exited:
	case <-time.After(limit):
		p.killed = true
		p.explain()
		_ = p.cmd.Process.Kill() // it may have ended already
		<-p.exited
		return fmt.Errorf("%s did not stop within %v, was killed%s; output:\n%s", p.name, limit, p.used(), p.said)
	}
	if p.err != nil && !stoppedBySignal(p.err) {
		return fmt.Errorf("%s stopped with %w; output:\n%s", p.name, p.err, p.said)
	}
	return nil
}

// tailBytes is the maximum length of a process's output in an error.
const tailBytes = 16 << 10

// tail keeps the last bytes that were written.
type tail struct {
	mu   sync.Mutex
	last []byte
}

func (t *tail) Write(b []byte) (int, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.last = append(t.last, b...); len(t.last) > tailBytes {
		t.last = t.last[len(t.last)-tailBytes:]
	}
	return len(b), nil
}

func (t *tail) String() string {
	t.mu.Lock()
	defer t.mu.Unlock()
	return string(t.last)
}
