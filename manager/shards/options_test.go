// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package shards

import (
	"context"
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/go-logr/logr/funcr"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/tools/record"

	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/apiutil"
	"github.com/wherry-dev/wherry/client/servertest"
	"github.com/wherry-dev/wherry/manager"
	"github.com/wherry-dev/wherry/manager/config"
	metricsserver "github.com/wherry-dev/wherry/manager/metrics/server"
	"github.com/wherry-dev/wherry/webhook"
)

// Each shard has a manager of its own, whose options newReplica derives from the program's. Every
// field of manager.Options must be in one of the three tables below, with a sample value.

// optionValues maps field names of manager.Options to values of the field's type.
type optionValues map[string]any

// inheritedOptions apply to each shard as the program has set them, except that setUp adds
// Cache.Shard and Controller.DebugPage.
var inheritedOptions = optionValues{
	"Cache":                      cache.Options{SyncPeriod: new(time.Hour)},
	"NewCache":                   cache.New,
	"Client":                     client.Options{DryRun: new(true)},
	"NewClient":                  client.New,
	"LeaderElectionResourceLock": "leases",
	"LeaderElectionNamespace":    "ns",
	"LeaderElectionLabels":       map[string]string{"team": "db"},
	"LeaseDuration":              new(time.Minute),
	"RenewDeadline":              new(20 * time.Second),
	"RetryPeriod":                new(3 * time.Second),
	"ReadinessEndpointName":      "/ready", // harmless, because a shard serves no probes
	"LivenessEndpointName":       "/live",
	"BaseContext":                context.Background,
	"EventBroadcaster":           struct{ record.EventBroadcaster }{},
	"GracefulShutdownTimeout":    new(time.Hour),
	"Controller":                 config.Controller{MaxConcurrentReconciles: 7, EnableWarmup: new(false)},
}

// replacedOptions are overwritten by newReplica.
var replacedOptions = optionValues{
	// Each shard has an election of its own.
	"LeaderElection":                false,
	"LeaderElectionReleaseOnCancel": false,
	"LeaderElectionStandDown":       true,
	"LeaderElectionConfig":          servertest.New().Config(),

	// Only the program's manager has servers, and waits before it stops them.
	"Metrics":                metricsserver.Options{BindAddress: "127.0.0.1:0"},
	"HealthProbeBindAddress": "127.0.0.1:0",
	"PprofBindAddress":       "127.0.0.1:0",
	"WebhookServer":          webhook.NewServer(webhook.Options{}),
	"ShutdownDelay":          time.Minute,
}

// laterReplacedOptions are left alone by newReplica, but overwritten before a shard starts.
var laterReplacedOptions = optionValues{
	// setUp gives each shard its own lease.
	"LeaderElectionID":                    "op",
	"LeaderElectionResourceLockInterface": &shardLock{},

	// shareWith takes these from the program's manager.
	"Scheme":         runtime.NewScheme(),
	"MapperProvider": apiutil.NewDynamicRESTMapper,
	"Logger":         funcr.New(func(_, _ string) {}, funcr.Options{}),
}

// listedOptions returns the names in all three tables, and options with their sample values.
func listedOptions() (names []string, options manager.Options) {
	for _, table := range []optionValues{inheritedOptions, replacedOptions, laterReplacedOptions} {
		for name, value := range table {
			names = append(names, name)
			reflect.ValueOf(&options).Elem().FieldByName(name).Set(reflect.ValueOf(value))
		}
	}
	return names, options
}

// newReplica copies all options, so whoever adds one must decide whether shards should inherit it.
func TestEachManagerOptionIsListedAsInheritedOrNot(t *testing.T) {
	names, _ := listedOptions()

	for field := range reflect.TypeFor[manager.Options]().Fields() {
		if field.IsExported() && !slices.Contains(names, field.Name) {
			t.Errorf("manager.Options.%s reaches the manager of each shard: "+
				"clear it in newReplica if that is wrong, and add it to a table in this file", field.Name)
		}
	}
}

func TestNewReplicaReplacesOnlyTheListedOptions(t *testing.T) {
	names, options := listedOptions()

	r, err := newReplica(servertest.New().Config(), options, Options{Count: 2})
	if err != nil {
		t.Fatal(err)
	}

	for _, name := range names {
		t.Run(name, func(t *testing.T) {
			given := reflect.ValueOf(options).FieldByName(name)
			got := reflect.ValueOf(r.options).FieldByName(name)

			_, wantReplaced := replacedOptions[name]
			if replaced := !sameValue(got, given); replaced != wantReplaced {
				t.Errorf("the program sets %+v and shards get %+v, want it replaced: %t", given, got, wantReplaced)
			}
		})
	}
}

// sameValue is like reflect.DeepEqual, but can also compare functions.
func sameValue(a, b reflect.Value) bool {
	if a.Kind() == reflect.Func {
		return a.Pointer() == b.Pointer()
	}
	return reflect.DeepEqual(a.Interface(), b.Interface())
}
