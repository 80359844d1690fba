// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"time"

	appsv1 "k8s.io/api/apps/v1"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/examples/replicaset/reconciler"
	"github.com/wherry-dev/wherry/manager"
)

// connectTimeout is the deadline for the API requests that are made before the manager starts.
const connectTimeout = 10 * time.Second

// errNoResponse is the cancellation cause when connectTimeout expires.
var errNoResponse = fmt.Errorf("no response within %v", connectTimeout)

// prepareCluster checks the cluster before the manager starts. With --sample, it also creates the
// sample ReplicaSet.
func prepareCluster(ctx context.Context, mgr manager.Manager, cfg *config) error {
	ctx, cancel := context.WithTimeoutCause(ctx, connectTimeout, errNoResponse)
	defer cancel()

	// Use the API reader, because the cache hasn't started yet.
	err := checkCluster(ctx, mgr.GetAPIReader(), cfg.force)
	if err == nil && cfg.sample {
		err = addSample(ctx, mgr)
	}
	return adviseIfUnreachable(cfg.rest.Host, err)
}

// checkCluster verifies that the API server responds. Unless force is set, it also verifies that no
// other ReplicaSet controller is running, because the two would fight over the pods.
func checkCluster(ctx context.Context, live client.Reader, force bool) error {
	// Fail fast if the API server is down. Otherwise the manager would sit and wait for it.
	err := live.List(ctx, &appsv1.ReplicaSetList{}, client.Limit(1))
	if err != nil || force {
		return err
	}

	return reconciler.CheckNoOtherController(ctx, live)
}

// adviseIfUnreachable adds troubleshooting advice to a network error or timeout. Any other value,
// including nil, is returned unchanged.
func adviseIfUnreachable(host string, err error) error {
	if _, untrusted := errors.AsType[*tls.CertificateVerificationError](err); untrusted {
		return err // the server has responded
	}

	// The errors of net and net/url are net.Errors, and so is context.DeadlineExceeded.
	if _, ok := errors.AsType[net.Error](err); ok {
		return fmt.Errorf("API server %s is not reachable: "+
			"start it, or select another with --kubeconfig or KUBECONFIG: %w", host, err)
	}
	return err
}
