// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Command effects prints what the packages that are linked with it have done to the process before main.
package main

import (
	"context"
	"flag"
	"fmt"
	"log/slog"
	"net/http"
	"reflect"
	"runtime"
	"time"

	utilruntime "k8s.io/apimachinery/pkg/util/runtime"
	"k8s.io/client-go/tools/metrics"
	"k8s.io/client-go/util/workqueue"
	"k8s.io/klog/v2"
)

func main() {
	say(hasLastingGoroutine(), "goroutines") // signal.Notify starts one too
	flag.VisitAll(func(f *flag.Flag) { fmt.Println("flag --" + f.Name) })
	printRoutes(reflect.ValueOf(http.DefaultServeMux).Elem().FieldByName("tree"))

	say(fmt.Sprintf("%T", klog.Background().GetSink()) != "*klog.klogger", "klog's logger")
	say(fmt.Sprintf("%T", slog.Default().Handler()) != "*slog.defaultHandler", "slog's logger")
	say(fmt.Sprintf("%T", http.DefaultTransport) != "*http.Transport", "http.DefaultTransport")
	say(len(utilruntime.PanicHandlers) != 1, "PanicHandlers")

	say(fmt.Sprintf("%T", metrics.RequestResult) != "metrics.noopResult", "default REST metrics")
	metrics.Register(metrics.RegisterOpts{RequestResult: own{}})
	say(metrics.RequestResult != own{}, "metrics.Register")
	workqueue.SetProvider(own{})
	say(!reachesOwnProvider(), "workqueue.SetProvider")
}

func say(happened bool, effect string) {
	if happened {
		fmt.Println(effect)
	}
}

// hasLastingGoroutine reports whether a goroutine other than main's stays. Prometheus starts one
// for each registration, which on a busy machine can still be returning when main begins.
func hasLastingGoroutine() bool {
	deadline := time.Now().Add(2 * time.Second)
	for runtime.NumGoroutine() > 1 {
		if time.Now().After(deadline) {
			return true
		}
		time.Sleep(time.Millisecond)
	}
	return false
}

// printRoutes prints the patterns below a value of a ServeMux, which has no method to list them.
func printRoutes(v reflect.Value) {
	switch v.Kind() {
	case reflect.Pointer:
		printRoutes(v.Elem())
	case reflect.Slice, reflect.Map:
		for _, element := range v.Seq2() {
			printRoutes(element)
		}
	case reflect.Struct:
		if v.Type().Name() == "pattern" {
			fmt.Println("route", v.FieldByName("str"))
			return
		}
		for i := range v.NumField() {
			printRoutes(v.Field(i))
		}
	}
}

// own is the program's hook. Its methods for queues panic, because the embedded provider is nil.
type own struct{ workqueue.MetricsProvider }

func (own) Increment(context.Context, string, string, string) {}

func reachesOwnProvider() (reached bool) {
	defer func() { reached = recover() != nil }()
	workqueue.NewTypedWithConfig(workqueue.TypedQueueConfig[string]{Name: "own"})
	return false
}
