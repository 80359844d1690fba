// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"strings"
	"testing"
	"time"

	sdktrace "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/sdk/trace/tracetest"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/client/servertest"
	metricsserver "github.com/wherry-dev/wherry/manager/metrics/server"
)

// TestSpans checks the span of a reconcile, its request below it, and the link
// from the reconcile that the request causes.
func TestSpans(t *testing.T) {
	spans := tracetest.NewSpanRecorder()
	provider := sdktrace.NewTracerProvider(sdktrace.WithSpanProcessor(spans))
	server := servertest.New()
	server.Put(&corev1.Namespace{Name: "team"})
	scheme := runtime.NewScheme()
	if err := corev1.AddToScheme(scheme); err != nil {
		t.Fatal(err)
	}
	mgr, err := newManager(server.Config(), ctrl.Options{Scheme: scheme, Metrics: metricsserver.Options{BindAddress: "0"}}, newTracer(provider))
	if err != nil {
		t.Fatal(err)
	}
	ctx, stop := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() { ended <- mgr.Start(ctx) }()

	var reconciles, requests []sdktrace.ReadOnlySpan
	for begun := time.Now(); len(reconciles) < 2 && time.Since(begun) < time.Minute; time.Sleep(10 * time.Millisecond) {
		reconciles, requests = nil, nil
		for _, s := range spans.Ended() {
			if s.Name() == "reconcile" {
				reconciles = append(reconciles, s)
			} else {
				requests = append(requests, s)
			}
		}
	}
	stop()
	if err := <-ended; err != nil {
		t.Error(err)
	}
	if len(reconciles) < 2 || len(requests) != 1 {
		t.Fatalf("%d reconciles and %d requests have spans, want 2 and 1", len(reconciles), len(requests))
	}
	first, second, request := reconciles[0], reconciles[1], requests[0]
	if request.Parent().SpanID() != first.SpanContext().SpanID() || !strings.Contains(request.Name(), "POST") {
		t.Errorf("the request %s is not below the reconcile that sent it", request.Name())
	}
	if links := second.Links(); len(links) != 1 || links[0].SpanContext.SpanID() != first.SpanContext().SpanID() {
		t.Errorf("the second reconcile has the links %v, want the writer of the ConfigMap", links)
	}
}
