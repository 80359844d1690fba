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
		hang:            errors.New("http2: client connection lost"),
		resetConnection: &net.OpError{Op: "read", Net: "tcp", Err: os.NewSyscallError("read", syscall.ECONNRESET)},
		restartServer:   io.ErrUnexpectedEOF,
		cutBody:         io.ErrUnexpectedEOF,
		endWatch:        io.EOF,
	}
)

// maxRequests stops a busy loop: after so many requests of one class, the next ones hang.
const maxRequests = 3000

// network is the http.RoundTripper between a library and the in-memory server. It injects the
// faults of the script, and records each request in the outcome.
type network struct {
	server  *server
	outcome *outcome
	faults  []fault
	round   int // decides the latency and the jitter
	// balancer turns refused and broken connections into ones that close without an error.
	balancer bool
	// bypassFaults sends requests straight to the server, without counting them.
	bypassFaults atomic.Bool
	// writeInDoubt is set once a write had an unknown outcome. Wherry's cache then depends on reads
	// from the server by design, so no fault hits those.
	writeInDoubt atomic.Bool

	mu          sync.Mutex
	sent        map[requestClass]int   // the number of requests so far
	covered     map[requestClass][]int // how many of them each fault has covered
	openWatches []*watchStream
	downUntil   time.Time
	stopped     chan struct{} // closed and replaced when the server stops
}

func newNetwork(s *script, o *outcome, round int) *network {
	return &network{
		server:   newServer(s),
		outcome:  o,
		faults:   s.faults,
		round:    round,
		balancer: s.balancer,
		sent:     map[requestClass]int{},
		covered:  map[requestClass][]int{},
		stopped:  make(chan struct{}),
	}
}

func (n *network) RoundTrip(req *http.Request) (*http.Response, error) {
	r, err := parseRequest(req)
	if err = cmp.Or(err, req.Context().Err()); err != nil {
		return nil, err
	}
	if n.bypassFaults.Load() {
		return n.serve(r), nil
	}

	n.outcome.recordRequest(r)
	resp, err := n.exchange(r)
	n.outcome.recordResponse(r)

	if n.balancer && (err == errRefused || err == connectionErrors[restartServer]) {
		err = io.EOF
	}
	if r.class() == writes && leavesDoubt(resp, err) {
		n.writeInDoubt.Store(true)
	}
	if err != nil {
		r.addToLog(err.Error())
		return nil, err
	}
	r.addToLog(strconv.Itoa(resp.StatusCode))
	return resp, nil
}

// leavesDoubt reports whether a client cannot tell from the result of a write if it was stored.
func leavesDoubt(resp *http.Response, err error) bool {
	if err != nil {
		return err != errRefused
	}
	return resp.StatusCode >= 500 || resp.StatusCode == http.StatusRequestTimeout
}

// latency is about 1 to 20 ms. It differs between rounds, so that no verdict depends on the order
// of two timers that are a few milliseconds apart.
func (n *network) latency() time.Duration {
	const unit = 1013 * time.Microsecond // avoids ties with the script's whole milliseconds
	return time.Duration(1+n.round*7%20) * unit
}

// exchange answers a request, with the effect that the script has for it.
func (n *network) exchange(r *request) (*http.Response, error) {
	if err := pause(r.Context(), nil, n.latency()); err != nil {
		return nil, err
	}

	e, stopped, err := n.chooseEffect(r)
	if err != nil {
		return nil, err
	}
	if e.kind == restartServer && n.outcome.isLiveRead(r) {
		e.kind, e.downtime = resetConnection, 0 // only Wherry sends these, so only its server would restart
	}
	if e.kind != "" {
		r.addToLog("[" + e.String() + "]")
	}

	if r.options.Watch && e.breaksStream() {
		return n.serveBrokenWatch(r, e), nil
	}
	return n.serveWithEffect(r, e, stopped)
}

// serveWithEffect waits for e.after, and then fails or answers the request.
func (n *network) serveWithEffect(r *request, e effect, stopped <-chan struct{}) (*http.Response, error) {
	var resp *http.Response
	if e.served {
		resp = n.serve(r)
	}
	if err := pause(r.Context(), stopped, e.after); err != nil {
		return nil, err
	}

	switch e.kind {
	case errorStatus:
		return scriptedStatus(r, e), nil
	case restartServer:
		n.applyToServer(e)
		return nil, connectionErrors[restartServer]
	case hang, resetConnection:
		return nil, connectionErrors[e.kind]
	}

	if resp == nil {
		resp = n.serve(r)
	}
	if e.kind == cutBody {
		if r.class() == writes {
			n.writeInDoubt.Store(true)
		}
		cutInHalf(resp)
	} else if r.isLeaseWrite() && resp.StatusCode < 300 {
		n.outcome.recordLeaseRenewal(r.sent)
	}
	return resp, r.Context().Err()
}

// cutInHalf makes the body of a response fail after its first half.
func cutInHalf(resp *http.Response) {
	body := must(io.ReadAll(resp.Body))
	firstHalf := bytes.NewReader(body[:len(body)/2])
	resp.Body = io.NopCloser(io.MultiReader(firstHalf, iotest.ErrReader(connectionErrors[cutBody])))
}

// chooseEffect returns the effect on a request, which may be none, and a channel that is closed
// when the server stops. It fails while the server is down.
func (n *network) chooseEffect(r *request) (effect, <-chan struct{}, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	class := r.class()
	n.sent[class]++

	// Both libraries get the same jitter after the same request, whatever else they have drawn.
	rand.Seed(int64(n.round*maxRequests + n.sent[class])) //nolint:staticcheck // client-go draws from the global source

	busyLoop := n.sent[class] > maxRequests
	neededLiveRead := n.writeInDoubt.Load() && n.outcome.isLiveRead(r)
	switch {
	case neededLiveRead && !busyLoop:
		return effect{}, nil, nil // succeeds even while the server is down
	case time.Now().Before(n.downUntil):
		return effect{}, nil, errRefused
	case class == labelPatches:
		return effect{}, n.stopped, nil
	case busyLoop:
		return effect{kind: hang, after: time.Hour}, n.stopped, nil
	default:
		return n.nextScriptedEffect(class), n.stopped, nil
	}
}

// nextScriptedEffect returns the effect of the first fault that has one for the next request of a
// class. The caller holds the lock.
func (n *network) nextScriptedEffect(class requestClass) effect {
	if n.covered[class] == nil {
		n.covered[class] = make([]int, len(n.faults))
	}
	for i, f := range n.faults {
		if !f.covers(class, n.outcome.now()) {
			continue
		}
		e, ok := f.effectOn(n.covered[class][i])
		n.covered[class][i]++
		if ok {
			return e
		}
	}
	return effect{}
}

// serve passes a request to the server. It remembers watches, so that incidents can break them.
func (n *network) serve(r *request) *http.Response {
	resp := n.server.serve(r)
	if w, ok := resp.Body.(*watchStream); ok {
		n.mu.Lock()
		defer n.mu.Unlock()
		n.openWatches = append(n.openWatches, w)
	}
	return resp
}

// breaksStream reports whether the effect hits a watch after its headers.
func (e effect) breaksStream() bool {
	switch e.kind {
	case errorEvent, endWatch, cutBody:
		return true
	case hang, resetConnection:
		return e.served
	default:
		return false
	}
}

// serveBrokenWatch opens a watch that the effect ends after e.after.
func (n *network) serveBrokenWatch(r *request, e effect) *http.Response {
	resp := n.serve(r)
	w, ok := resp.Body.(*watchStream)
	if !ok || w.err != nil {
		return resp // the server has rejected the watch itself
	}

	w.silent = !e.served || e.kind == hang
	switch {
	case e.served: // the initial events arrive intact
	case e.kind == cutBody:
		w.unread.Truncate(w.unread.Len() / 2)
	default:
		w.unread.Reset()
	}
	time.AfterFunc(e.after, func() { w.interrupt(e) })
	return resp
}

// scriptedStatus returns the response for an effect of the kind errorStatus.
func scriptedStatus(r *request, e effect) *http.Response {
	resp := r.errorResponse(statusError(e.code, e.retryAfter))
	if e.proxy {
		resp.Header.Set("Content-Type", "text/plain")
		resp.Body = io.NopCloser(strings.NewReader(http.StatusText(e.code)))
	}
	return resp
}

// applyToServer applies an effect to the server and its open watches.
func (n *network) applyToServer(e effect) {
	n.mu.Lock()
	defer n.mu.Unlock()
	s := n.server
	switch e.kind {
	case otherWrite:
		s.locked(func() { s.put("secrets", &corev1.Secret{ObjectMeta: objectMeta("other")}) })
		return
	case compact:
		s.locked(func() {
			s.compacted = s.version()
			s.cacheStart = s.cacheVersion(configMaps)
		})
		return
	case restartServer:
		close(n.stopped)
		n.stopped = make(chan struct{})
		n.downUntil = time.Now().Add(e.downtime)
		// The watch cache starts without history, and a little later than the server.
		s.locked(func() { s.cacheReady = n.downUntil.Add(e.downtime / 10) })
		time.AfterFunc(e.downtime, func() { s.locked(func() { s.cacheStart = s.version() }) })
		if n.balancer {
			e.kind = endWatch
		}
	}

	for _, w := range n.openWatches {
		w.interrupt(e)
	}
	n.openWatches = nil
}

// pause lets a request wait. It fails if the client gives up or the server stops.
func pause(ctx context.Context, stopped <-chan struct{}, d time.Duration) error {
	select {
	case <-time.After(d):
	case <-ctx.Done():
	case <-stopped:
		return connectionErrors[restartServer]
	}
	return ctx.Err()
}

// sleep waits for d. It returns false if ctx ends first.
func sleep(ctx context.Context, d time.Duration) bool { return pause(ctx, nil, d) == nil }
