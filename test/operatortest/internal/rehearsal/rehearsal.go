// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package rehearsal runs a project's manifests on the embedded cluster, and its operator as a local process.
package rehearsal

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"os"
	"strconv"
	"sync/atomic"
	"time"

	"k8s.io/client-go/rest"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/test/internal/deadline"
	"github.com/wherry-dev/wherry/test/operatortest/internal/missing"
)

const (
	// timeout is for each step, and generous: the machine may be busy.
	timeout      = 2 * time.Minute
	pollInterval = 50 * time.Millisecond
)

// Options say what to run.
type Options struct {
	Dir     string    // of the project
	DataDir string    // of the cluster; empty keeps the data in memory
	Args    []string  // further arguments of the operator
	Log     io.Writer // for the output of operator and server; must be safe for concurrent use

	// StartedBy is the command that the user has typed, for the advice in the server's errors.
	StartedBy string
	// WithoutLeaderElection leaves --leader-elect out of the container's arguments, so that a debugger can pause the operator.
	WithoutLeaderElection bool
	// FailOnPanic makes a panic of a reconciler a failure, although the operator recovers from it.
	FailOnPanic bool
	// Coverage has the operator count the statements that it runs, unless it is the zero value.
	Coverage Coverage
}

// Rehearsal is a running cluster with its operator.
type Rehearsal struct {
	// Config has all permissions.
	Config *rest.Config

	options          Options
	manifests        *manifests
	admin            client.Client
	temp             string
	ports            struct{ webhooks, probes, metrics string }
	server, operator *process
	healthy          context.Context // ends with the first failure as its cause
	fail             context.CancelCauseFunc
	authorizer       *authorizer
	owners           owners
	firstPanic       atomic.Pointer[error]
	executable       executable   // that the operator runs
	log              *operatorLog // of its latest start
	restarts         restarts
}

// Start returns when the operator is ready and its controllers run. ctx is only for the start. Errors are as those of Stop.
func Start(ctx context.Context, o Options) (*Rehearsal, error) {
	m, err := render(ctx, o.Dir)
	if err != nil {
		return nil, err
	}
	return start(ctx, o, m)
}

func start(ctx context.Context, o Options, m *manifests) (*Rehearsal, error) {
	temp, err := os.MkdirTemp("", "wherry-operator")
	if err != nil {
		return nil, err
	}
	r := &Rehearsal{options: o, manifests: m, temp: temp, authorizer: newAuthorizer(m.namespace, m.account)}
	r.healthy, r.fail = context.WithCancelCause(context.Background())
	for _, step := range []func(context.Context) error{r.build, r.choosePorts, r.startServer, r.install, r.runOperator} {
		if err := step(ctx); err != nil {
			r.fail(err)
			return nil, r.Stop()
		}
	}
	r.superviseOperator()
	return r, nil
}

// Failed is closed when a process has ended, or the operator cannot go on. What Missing returns does not close it.
func (r *Rehearsal) Failed() <-chan struct{} { return r.healthy.Done() }

// Missing returns what the operator has lacked so far. It was given all of that, so that it would show the rest.
func (r *Rehearsal) Missing() missing.List {
	list := missing.Groups(addedGroups(r.options.Dir))
	if refused := r.authorizer.noted(); len(refused) > 0 {
		list = list.With(missing.Read(r.options.Dir).Permissions(refused, r.manifests.install()))
	}
	return list
}

// Incomplete is the error of a rehearsal in which the operator lacked something.
type Incomplete struct {
	Missing missing.List
	Other   error // the first failure of another sort, or nil
}

func (e *Incomplete) Error() string {
	text := "something is missing\n\n" + e.Missing.String()
	if e.Other != nil {
		text += "\n\n" + e.Other.Error()
	}
	return text
}

func (e *Incomplete) Unwrap() error { return e.Other }

// Stop ends both processes, and returns the first failure. If something is missing, the error is an *Incomplete.
func (r *Rehearsal) Stop() error {
	err := r.StopOperator()
	r.CheckOwners(context.Background()) // while the server still answers
	err = errors.Join(err, r.server.stop(), r.authorizer.stop(), os.RemoveAll(r.temp))
	err = cmp.Or(context.Cause(r.healthy), err)
	if list := r.Missing(); !list.IsEmpty() {
		return &Incomplete{list, err}
	}
	return err
}

// Wait calls check until it returns nil, the time is over, or something fails.
func (r *Rehearsal) Wait(ctx context.Context, check func(context.Context) error) error {
	limit := deadline.Limit(timeout)
	expired := time.After(limit)
	limited, cancel := deadline.WithGrace(ctx, timeout+10*time.Second) // later, so that the last answer is a real one
	defer cancel()
	for {
		err := check(limited)
		if err == nil {
			return context.Cause(r.healthy)
		}
		select {
		case <-time.After(pollInterval):
		case <-r.Failed():
			return context.Cause(r.healthy)
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-expired:
			return errors.Join(fmt.Errorf("after %v: %w", limit, err), r.panicked())
		}
	}
}

// Ports are taken in turn from a range that neither envtest nor outgoing connections use, so they stay free until they are needed.
const firstPort, portCount = 10000, 10000

var (
	portOffset = rand.IntN(portCount)
	portsTried atomic.Int32
)

func (r *Rehearsal) choosePorts(context.Context) (err error) {
	for _, port := range []*string{&r.ports.webhooks, &r.ports.probes, &r.ports.metrics} {
		if *port, err = freePort(); err != nil {
			return err
		}
	}
	return nil
}

func freePort() (port string, err error) {
	for range 100 {
		port = strconv.Itoa(firstPort + (portOffset+int(portsTried.Add(1)))%portCount)
		var listener net.Listener
		if listener, err = net.Listen("tcp", "127.0.0.1:"+port); err == nil {
			return port, listener.Close()
		}
	}
	return "", fmt.Errorf("find a free port: %w", err)
}
