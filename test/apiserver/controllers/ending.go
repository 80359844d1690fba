// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package controllers

import (
	"context"
	"io"
	"net/http"
	"sync"
	"time"
)

// writeLimit is the time in which writes must end after the controllers were stopped.
const writeLimit = time.Second

// ending is a transport that cancels its requests when a context ends, whatever their own context is. Many functions of Kubernetes
// have no context for discovery and try it twice for up to 32 seconds, so a stop would take a minute.
//
// Writes are not cancelled: the server might complete them later, and a deletion could remove an object that Restore has restored
// in the meantime.
type ending struct {
	ctx     context.Context
	next    http.RoundTripper
	sending *sync.RWMutex // each request holds it for reading until it has a response
}

func (e ending) RoundTrip(r *http.Request) (*http.Response, error) {
	e.sending.RLock()
	defer e.sending.RUnlock()
	if e.ctx.Err() != nil {
		return nil, context.Cause(e.ctx)
	}
	parent, limit := r.Context(), time.Duration(0)
	if r.Method != http.MethodGet {
		parent, limit = context.WithoutCancel(parent), writeLimit
	}
	ctx, cancel := context.WithCancelCause(parent)
	forget := context.AfterFunc(e.ctx, func() {
		select {
		case <-ctx.Done():
		case <-time.After(limit):
			cancel(context.Cause(e.ctx))
		}
	})
	release := func() {
		forget()
		cancel(nil)
	}
	answer, err := e.next.RoundTrip(r.WithContext(ctx))
	if err != nil {
		release()
		return nil, err
	}
	answer.Body = &body{answer.Body, release}
	return answer, nil
}

// body releases the resources of its request when it is closed.
type body struct {
	io.ReadCloser
	release func()
}

func (b *body) Close() error {
	defer b.release()
	return b.ReadCloser.Close()
}
