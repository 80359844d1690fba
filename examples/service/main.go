// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Command service is an HTTP service that reads from a cached client: GET /pods/NAMESPACE returns
// the phase of each pod. With --controller, it also logs the pods that fail. It keeps its own
// flags, signal handling, logger, listener and Prometheus registry.
//
// It locates the cluster the same way kubectl does, and requires permission to list and watch pods.
// It does not authenticate its callers.
package main

import (
	"context"
	"flag"
	"fmt"
	"log/slog"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/go-logr/logr"
	"golang.org/x/sync/errgroup"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/client-go/tools/clientcmd"

	"github.com/wherry-dev/wherry/client/log"
	"github.com/wherry-dev/wherry/cluster"
)

func main() {
	address := flag.String("address", "127.0.0.1:8080", "The `ADDRESS` to listen on.")
	withController := flag.Bool("controller", false,
		"Also run a controller, which logs the pods that fail.")
	flag.Parse()
	log.SetLogger(logr.FromSlogHandler(slog.Default().Handler()))

	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	c, err := connect(*withController)
	if err == nil {
		err = run(ctx, c, *address)
	}
	stop()

	if err != nil {
		slog.Error("The service has failed", "error", err)
		os.Exit(1)
	}
}

// connect returns a cluster that has not been started yet. A manager also implements Cluster.
func connect(withController bool) (cluster.Cluster, error) {
	rules := clientcmd.NewDefaultClientConfigLoadingRules()
	config, err := clientcmd.NewNonInteractiveDeferredLoadingClientConfig(rules, nil).ClientConfig()
	if err != nil {
		return nil, err
	}

	if withController {
		return newManager(config)
	}
	return cluster.New(config)
}

// run starts the cluster, waits for its cache, and serves requests until ctx ends or either fails.
func run(ctx context.Context, c cluster.Cluster, address string) error {
	if _, err := c.GetCache().GetInformer(ctx, &corev1.Pod{}); err != nil {
		return err
	}

	// Let the cluster outlive ctx, because in-flight requests still read from its cache.
	clusterCtx, stopCluster := context.WithCancel(context.WithoutCancel(ctx))
	group, ctx := errgroup.WithContext(ctx)
	group.Go(func() error { return c.Start(clusterCtx) })
	group.Go(func() error {
		defer stopCluster()

		waiting, cancel := context.WithTimeout(ctx, time.Minute)
		defer cancel()
		synced := c.GetCache().WaitForCacheSync(waiting)
		if ctx.Err() != nil {
			return nil // shutting down, or the cluster has failed
		}
		if !synced {
			return fmt.Errorf("wait for the cache: %w", waiting.Err())
		}

		return serve(ctx, address, c.GetClient())
	})
	return group.Wait()
}
