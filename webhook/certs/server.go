// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package certs

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/rest"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/log"
	"github.com/wherry-dev/wherry/webhook"
)

// NewServer returns a webhook server that creates and renews its certificate, for manager.Options.WebhookServer. It sends no
// request before it is started. It serves once the named objects trust a valid certificate, and fails if that takes more than
// two minutes. If the server's Port is negative, nothing is served or created.
func NewServer(config *rest.Config, server webhook.Options, o Options) (webhook.Server, error) {
	if server.Port < 0 {
		return webhook.NewServer(server), nil
	}
	k, err := newKeeper(config, o)
	if err != nil {
		return nil, fmt.Errorf("webhook certificate: %w", err)
	}
	server.TLSOpts = append(slices.Clone(server.TLSOpts), func(c *tls.Config) {
		c.GetCertificate = func(*tls.ClientHelloInfo) (*tls.Certificate, error) { return &k.served.Load().Certificate, nil }
	})
	return &renewingServer{DefaultServer: &webhook.DefaultServer{Options: server}, keeper: k, trusted: make(chan struct{})}, nil
}

func newKeeper(config *rest.Config, o Options) (*keeper, error) {
	if err := o.complete(); err != nil {
		return nil, err
	}
	scheme := runtime.NewScheme()
	scheme.AddKnownTypes(corev1.SchemeGroupVersion, &corev1.Secret{})
	if config == nil {
		return nil, errors.New("the config is nil")
	}
	config, clock := rest.CopyConfig(config), &serverClock{}
	config.Wrap(clock.wrap)
	c, err := client.NewWithWatch(config, client.Options{Scheme: scheme})
	return &keeper{
		options: o, client: c, clock: clock, log: log.Log.WithName("certs"),
		targets: targetsOf(&o), called: o.hosts(), reported: map[string]bool{},
	}, err
}

// renewingServer runs a keeper for as long as it serves.
type renewingServer struct {
	*webhook.DefaultServer
	keeper  *keeper
	running atomic.Bool

	mu      sync.Mutex
	trusted chan struct{} // guarded by mu: closed when the named objects have the CA; replaced when Start returns
}

// WaitForConversions holds back a manager's caches and controllers, whose requests may need the webhooks.
func (s *renewingServer) WaitForConversions(ctx context.Context) bool {
	s.mu.Lock()
	trusted := s.trusted
	s.mu.Unlock()
	select {
	case <-trusted:
		return true
	case <-ctx.Done():
		return false
	}
}

func (s *renewingServer) Start(ctx context.Context) error {
	if s.running.Swap(true) {
		return errors.New("webhook server: Start was called while the server is running")
	}
	defer s.running.Store(false)
	if err := s.keeper.prepare(ctx); ctx.Err() != nil {
		return nil
	} else if err != nil {
		return fmt.Errorf("webhook certificate: %w", err)
	}
	defer s.markTrusted()()
	var keeping sync.WaitGroup
	defer keeping.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	keeping.Go(func() { s.keeper.run(ctx) })
	return s.DefaultServer.Start(ctx)
}

// markTrusted lets WaitForConversions return, until reset is called.
func (s *renewingServer) markTrusted() (reset func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	close(s.trusted)
	return func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.trusted = make(chan struct{})
	}
}
