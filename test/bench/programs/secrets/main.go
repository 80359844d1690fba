// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Command secrets caches all Secrets without a streamed list, and reports its memory.
package main

import (
	"context"
	"flag"
	"log"
	"os"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/log/zap"
	metricsserver "sigs.k8s.io/controller-runtime/pkg/metrics/server"

	"github.com/wherry-dev/wherry/test/bench/internal/probe"
	"github.com/wherry-dev/wherry/test/bench/internal/workload"
)

func main() {
	err := run(context.Background())
	if err != nil {
		log.Fatal(err)
	}
}

func run(ctx context.Context) error {
	onlyMetadata := flag.Bool("metadata", false, "keep only the metadata, without annotations")
	flag.Parse()
	err := os.Setenv("KUBE_FEATURE_WatchListClient", "false") // as with a server that does not stream
	if err != nil {
		return err
	}

	options := ctrl.Options{
		Scheme:  workload.Scheme(),
		Metrics: metricsserver.Options{BindAddress: "0"},
	}
	var kind client.Object = &corev1.Secret{}
	if *onlyMetadata {
		kind = &metav1.PartialObjectMetadata{TypeMeta: metav1.TypeMeta{APIVersion: "v1", Kind: "Secret"}}
		options.Cache.DefaultTransform = dropAnnotations
	}

	ctrl.SetLogger(zap.New())
	mgr, err := ctrl.NewManager(ctrl.GetConfigOrDie(), options)
	if err != nil {
		return err
	}
	go func() { log.Fatal(mgr.Start(ctx)) }() // runs until the process ends
	<-mgr.Elected()

	_, err = mgr.GetCache().GetInformer(ctx, kind) // waits until the cache is filled
	if err != nil {
		return err
	}
	peak, err := probe.PeakMemory()
	if err != nil {
		return err
	}
	return probe.Figures{probe.Heap: probe.LiveHeap() / 1e6, probe.Peak: peak / 1e6}.Report()
}

// dropAnnotations is a cache transform that removes annotations, because kubectl apply keeps a copy
// of a Secret's data in one.
func dropAnnotations(in any) (any, error) {
	if obj, ok := in.(metav1.Object); ok {
		obj.SetAnnotations(nil)
	}
	return in, nil
}
