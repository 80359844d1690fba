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

// NewServer returns a webhook server that creates and renews its own certificate, for use as
// manager.Options.WebhookServer. If server.Port is negative, nothing is served or created.
//
// The server makes no API requests until it is started. It begins serving once the objects named in
// o trust a valid certificate, and fails if that takes more than two minutes.
func NewServer(config *rest.Config, server webhook.Options, o Options) (webhook.Server, error) {
	if server.Port < 0 {
		return webhook.NewServer(server), nil
	}

	k, err := newKeeper(config, o)
	if err != nil {
		return nil, fmt.Errorf("webhook certificate: %w", err)
	}

	server.TLSOpts = append(slices.Clone(server.TLSOpts), func(c *tls.Config) {
		c.GetCertificate = func(*tls.ClientHelloInfo) (*tls.Certificate, error) {
			return &k.served.Load().Certificate, nil
		}
	})
	return &renewingServer{
		DefaultServer: &webhook.DefaultServer{Options: server},
		keeper:        k,
		trusted:       make(chan struct{}),
	}, nil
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
		options:  o,
		client:   c,
		clock:    clock,
		log:      log.Log.WithName("certs"),
		targets:  targetsOf(&o),
		called:   o.hosts(),
		reported: map[string]bool{},
	}, err
}

// renewingServer is the webhook server that NewServer returns. Alongside the ordinary server, it
// runs a keeper, which renews the certificate and injects its CA into the "targets": the webhook
// configurations and CRDs named in Options.
type renewingServer struct {
	*webhook.DefaultServer
	keeper  *keeper
	running atomic.Bool

	mu sync.Mutex
	// trusted is closed once the targets trust the served certificate, and replaced when Start returns
	// so that the server can be restarted. It is guarded by mu.
	trusted chan struct{}
}

// WaitForConversions blocks until the targets trust the served certificate, and returns false if
// ctx ends first. A manager calls it before starting its caches and controllers, because their
// requests may depend on the webhooks.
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

// Start obtains a trusted certificate, and then serves webhooks and renews the certificate until
// ctx ends.
func (s *renewingServer) Start(ctx context.Context) error {
	if s.running.Swap(true) {
		return errors.New("webhook server: Start was called while the server is running")
	}
	defer s.running.Store(false)

	err := s.keeper.prepare(ctx)
	if ctx.Err() != nil {
		return nil // being stopped during the start is not a failure
	}
	if err != nil {
		return fmt.Errorf("webhook certificate: %w", err)
	}
	resetTrusted := s.markTrusted()
	defer resetTrusted()

	// Run the keeper until the server returns. The deferred calls cancel it and wait for it to exit.
	var wg sync.WaitGroup
	defer wg.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	wg.Go(func() { s.keeper.run(ctx) })
	return s.DefaultServer.Start(ctx)
}

// markTrusted unblocks WaitForConversions. After reset is called, WaitForConversions blocks again.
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
