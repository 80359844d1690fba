// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package failures

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"io"
	"math/rand"
	"net"
	"net/http"
	"os"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing/iotest"
	"time"

	corev1 "k8s.io/api/core/v1"
)

var (
	errRefused = &net.OpError{Op: "dial", Net: "tcp", Err: os.NewSyscallError("connect", syscall.ECONNREFUSED)}

	// connectionErrors are what net/http reports for the effects that end a connection.
	connectionErrors = map[effectKind]error{
		hang:     errors.New("http2: client connection lost"),
		reset:    &net.OpError{Op: "read", Net: "tcp", Err: os.NewSyscallError("read", syscall.ECONNRESET)},
		restart:  io.ErrUnexpectedEOF,
		cut:      io.ErrUnexpectedEOF,
		endWatch: io.EOF,
	}
)

// maxRequests ends a busy loop: later requests get no answer.
const maxRequests = 3000

// network is the transport between a library and the server. It applies the faults of the script.
type network struct {
	server  *server
	outcome *outcome
	faults  []fault
	round   int
	// balancer turns refused and broken connections into ones that close without an error.
	balancer bool
	spare    atomic.Bool // requests go straight to the server, and are not counted
	// inDoubt says that a write had an unknown outcome. Wherry's cache is then meant to depend on live reads, so they work.
	inDoubt atomic.Bool

	mu      sync.Mutex
	sent    map[class]int
	matched map[class][]int // requests so far, for each fault
	open    []*stream
	upAt    time.Time
	stopped chan struct{} // closed and replaced when the server stops
}

func newNetwork(s *script, o *outcome, round int) *network {
	return &network{
		server: newServer(s), outcome: o, faults: s.faults, round: round, balancer: s.balancer,
		sent: map[class]int{}, matched: map[class][]int{}, stopped: make(chan struct{}),
	}
}

func (n *network) RoundTrip(req *http.Request) (*http.Response, error) {
	r, err := parseRequest(req)
	if err = cmp.Or(err, req.Context().Err()); err != nil {
		return nil, err
	}
	if n.spare.Load() {
		return n.serve(r), nil
	}
	n.outcome.sending(r)
	resp, err := n.exchange(r)
	n.outcome.answered(r)
	if n.balancer && (err == errRefused || err == connectionErrors[restart]) {
		err = io.EOF
	}
	if r.class() == writes && leavesDoubt(resp, err) {
		n.inDoubt.Store(true)
	}
	if err != nil {
		r.note(err.Error())
		return nil, err
	}
	r.note(strconv.Itoa(resp.StatusCode))
	return resp, nil
}

// leavesDoubt reports whether a client cannot tell from the result of a write if it was stored.
func leavesDoubt(resp *http.Response, err error) bool {
	if err != nil {
		return err != errRefused
	}
	return resp.StatusCode >= 500 || resp.StatusCode == http.StatusRequestTimeout
}

func (n *network) exchange(r *request) (*http.Response, error) {
	// Latency differs between rounds, so that no verdict rests on two timers that are a few milliseconds apart.
	if err := pause(r.Context(), nil, time.Duration(1+n.round*7%20)*1013*time.Microsecond); err != nil {
		return nil, err
	}
	e, stopped, err := n.admit(r)
	if err != nil {
		return nil, err
	}
	if e.kind == restart && n.outcome.isLiveRead(r) {
		e.kind, e.down = reset, 0 // only Wherry sends these, so only its server would restart
	}
	if e.kind != "" {
		r.note("[" + e.String() + "]")
	}
	if r.options.Watch && e.breaksStream() {
		return n.serveBrokenWatch(r, e), nil
	}
	var resp *http.Response
	if e.served {
		resp = n.serve(r)
	}
	if err := pause(r.Context(), stopped, e.after); err != nil {
		return nil, err
	}
	switch e.kind {
	case status:
		return scriptedStatus(r, e), nil
	case restart:
		n.apply(e)
		return nil, connectionErrors[restart]
	case hang, reset:
		return nil, connectionErrors[e.kind]
	}
	if resp == nil {
		resp = n.serve(r)
	}
	if e.kind == cut {
		n.inDoubt.CompareAndSwap(false, r.class() == writes)
		body := must(io.ReadAll(resp.Body))
		resp.Body = io.NopCloser(io.MultiReader(bytes.NewReader(body[:len(body)/2]), iotest.ErrReader(connectionErrors[cut])))
	} else if r.resource == leases && r.Method != http.MethodGet && resp.StatusCode < 300 {
		n.outcome.renewed(r.sent)
	}
	return resp, r.Context().Err()
}

// admit returns the effect on a request, which may be none, and a channel that is closed when the server stops.
func (n *network) admit(r *request) (effect, <-chan struct{}, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	class, now := r.class(), n.outcome.now()
	if n.sent[class]++; n.sent[class] == 1 {
		n.matched[class] = make([]int, len(n.faults))
	}
	// Both libraries get the same jitter after the same request, whatever else they have drawn.
	rand.Seed(int64(n.round*maxRequests + n.sent[class])) //nolint:staticcheck // client-go draws from the global source
	if n.inDoubt.Load() && n.outcome.isLiveRead(r) && n.sent[class] <= maxRequests {
		return effect{}, nil, nil
	}
	if time.Now().Before(n.upAt) {
		return effect{}, nil, errRefused
	}
	if class == labelPatches {
		return effect{}, n.stopped, nil
	}
	if n.sent[class] > maxRequests {
		return effect{kind: hang, after: time.Hour}, n.stopped, nil
	}
	for i, f := range n.faults {
		if f.class != class && f.class != anyRequest || now < f.from || now >= f.until {
			continue
		}
		n.matched[class][i]++
		if k := n.matched[class][i] - 1 - f.skip; k >= 0 && (f.repeat || k < len(f.effects)) {
			return f.effects[k%len(f.effects)], n.stopped, nil
		}
	}
	return effect{}, n.stopped, nil
}

func (n *network) serve(r *request) *http.Response {
	resp := n.server.serve(r)
	if w, ok := resp.Body.(*stream); ok {
		n.mu.Lock()
		defer n.mu.Unlock()
		n.open = append(n.open, w)
	}
	return resp
}

// breaksStream reports whether the effect hits a watch after its headers.
func (e effect) breaksStream() bool {
	return e.kind == errorEvent || e.kind == endWatch || e.kind == cut || e.served && (e.kind == hang || e.kind == reset)
}

func (n *network) serveBrokenWatch(r *request, e effect) *http.Response {
	resp := n.serve(r)
	w, ok := resp.Body.(*stream)
	if !ok || w.err != nil {
		return resp
	}
	w.silent = !e.served || e.kind == hang
	switch {
	case e.served:
	case e.kind == cut:
		w.unread.Truncate(w.unread.Len() / 2)
	default:
		w.unread.Reset()
	}
	time.AfterFunc(e.after, func() { w.interrupt(e) })
	return resp
}

func scriptedStatus(r *request, e effect) *http.Response {
	resp := r.refuse(statusError(e.code, e.retryAfter))
	if e.proxy {
		resp.Header.Set("Content-Type", "text/plain")
		resp.Body = io.NopCloser(strings.NewReader(http.StatusText(e.code)))
	}
	return resp
}

// apply lets an effect happen to the server and its open watches.
func (n *network) apply(e effect) {
	n.mu.Lock()
	defer n.mu.Unlock()
	s := n.server
	switch e.kind {
	case otherWrite:
		s.locked(func() { s.put("secrets", &corev1.Secret{ObjectMeta: named("other")}) })
		return
	case compact:
		s.locked(func() { s.compacted, s.cacheStart = s.version(), s.cacheVersion(configMaps) })
		return
	case restart:
		close(n.stopped)
		n.stopped, n.upAt = make(chan struct{}), time.Now().Add(e.down)
		// The watch cache starts without history, and a little later than the server.
		s.locked(func() { s.cacheReady = n.upAt.Add(e.down / 10) })
		time.AfterFunc(e.down, func() { s.locked(func() { s.cacheStart = s.version() }) })
		if n.balancer {
			e.kind = endWatch
		}
	}
	for _, w := range n.open {
		w.interrupt(e)
	}
	n.open = nil
}

// pause lets a request wait. It fails if the client gives up or the server stops.
func pause(ctx context.Context, stopped <-chan struct{}, d time.Duration) error {
	select {
	case <-time.After(d):
	case <-ctx.Done():
	case <-stopped:
		return connectionErrors[restart]
	}
	return ctx.Err()
}

// sleep reports whether d has passed before ctx ended.
func sleep(ctx context.Context, d time.Duration) bool { return pause(ctx, nil, d) == nil }
