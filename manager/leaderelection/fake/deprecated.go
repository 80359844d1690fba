// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package fake

import (
	"encoding/json"
	"errors"
	"net/http"
	"slices"
	"sync"

	coordinationv1 "k8s.io/api/coordination/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/client/servertest"
)

// LeaseServer is an in-memory API server for Leases, for use as a client's transport. It supports
// get, create and update, and rejects updates that lack the current resourceVersion. The zero value
// is an empty server.
//
// Deprecated: Use [servertest.Server].
type LeaseServer struct {
	mu      sync.Mutex
	server  *servertest.Server
	failErr error
	writes  []Write
}

// Write records a write that a [LeaseServer] has stored.
//
// Deprecated: Use [servertest.Server.Requests].
type Write struct {
	Method, UserAgent string
	Lease             *coordinationv1.Lease
}

var leaseKind = coordinationv1.SchemeGroupVersion.WithKind("Lease")

// lock acquires s.mu and creates the underlying server on first use.
func (s *LeaseServer) lock() {
	s.mu.Lock()
	if s.server == nil {
		s.server = servertest.New()
		s.server.Intercept(s.intercept)
	}
}

// Fail makes all later requests fail with err. Pass nil to let them succeed again.
func (s *LeaseServer) Fail(err error) {
	s.lock()
	defer s.mu.Unlock()
	s.failErr = err
}

// Lease returns a copy of a lease, or nil if it does not exist.
func (s *LeaseServer) Lease(namespace, name string) *coordinationv1.Lease {
	s.lock()
	defer s.mu.Unlock()
	return s.load(namespace, name)
}

// Put stores a copy of lease, as another writer would.
func (s *LeaseServer) Put(lease *coordinationv1.Lease) {
	s.lock()
	defer s.mu.Unlock()
	s.server.Put(lease.DeepCopy())
}

// Writes returns the writes that clients have made, oldest first.
func (s *LeaseServer) Writes() []Write {
	s.lock()
	defer s.mu.Unlock()
	return slices.Clone(s.writes)
}

// RoundTrip implements http.RoundTripper.
func (s *LeaseServer) RoundTrip(req *http.Request) (*http.Response, error) {
	s.lock()
	defer s.mu.Unlock()
	if s.failErr != nil && req.Context().Err() == nil {
		return nil, s.failErr
	}
	return s.server.RoundTrip(req)
}

func (s *LeaseServer) load(namespace, name string) *coordinationv1.Lease {
	lease := &coordinationv1.Lease{ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: name}}
	if !s.server.Load(lease) {
		return nil
	}
	return lease
}

// intercept validates and records writes. It runs inside RoundTrip, which holds s.mu.
func (s *LeaseServer) intercept(r *servertest.Request, serve func() (*http.Response, error)) (*http.Response, error) {
	if r.Resource != leases.Resource {
		return nil, apierrors.NewBadRequest("no such path " + r.Path)
	}
	if r.Verb != http.MethodPost && r.Verb != http.MethodPut {
		return serve()
	}

	var lease coordinationv1.Lease
	if err := json.Unmarshal(r.Body, &lease); err != nil {
		return nil, apierrors.NewBadRequest(err.Error())
	}
	if d := lease.Spec.LeaseDurationSeconds; d != nil && *d <= 0 {
		return nil, apierrors.NewInvalid(leaseKind.GroupKind(), lease.Name, nil)
	}
	if r.Verb == http.MethodPut && lease.ResourceVersion == "" && s.load(r.Namespace, r.Name) != nil {
		return nil, apierrors.NewConflict(leases, r.Name, errors.New("the update has no resourceVersion"))
	}

	response, err := serve()
	if err == nil {
		s.writes = append(s.writes, Write{r.Verb, r.Header.Get("User-Agent"), s.load(r.Namespace, lease.Name)})
	}
	return response, err
}
