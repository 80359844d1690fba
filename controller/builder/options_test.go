// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package builder

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-logr/logr/funcr"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/apiutil"
	"github.com/wherry-dev/wherry/client/servertest"
	"github.com/wherry-dev/wherry/controller/event"
	"github.com/wherry-dev/wherry/controller/handler"
	"github.com/wherry-dev/wherry/controller/predicate"
	"github.com/wherry-dev/wherry/controller/source"
	"github.com/wherry-dev/wherry/manager"
)

// toItself queues the key of the event's own object.
var toItself = &handler.EnqueueRequestForObject{}

// watchOption is an option that For, Owns and Watches all accept.
type watchOption interface {
	ForOption
	OwnsOption
	WatchesOption
}

// configMapWatches has each way to watch ConfigMaps with two options. A method that can be repeated
// is called for Pods first, to show that the options reach the right watch.
var configMapWatches = map[string]func(b *Builder, first, second watchOption){
	"For": func(b *Builder, first, second watchOption) {
		b.For(&corev1.ConfigMap{}, first, second)
	},
	"For, with TrackReads and IgnoreOwnStatus": func(b *Builder, first, second watchOption) {
		b.For(&corev1.ConfigMap{}, first, IgnoreOwnStatus, second).TrackReads()
	},
	"Owns": func(b *Builder, first, second watchOption) {
		b.For(&corev1.Pod{}).Owns(&corev1.Pod{}).Owns(&corev1.ConfigMap{}, first, second)
	},
	"Watches": func(b *Builder, first, second watchOption) {
		b.Watches(&corev1.Pod{}, toItself).Watches(&corev1.ConfigMap{}, toItself, first, second)
	},
	"WatchesMetadata": func(b *Builder, first, second watchOption) {
		b.Watches(&corev1.Pod{}, toItself).WatchesMetadata(&corev1.ConfigMap{}, toItself, first, second)
	},
}

// An event must pass all predicates of its watch, and all event filters, whether they were added
// before or after the watch. Each predicate here rejects one ConfigMap.
func TestEachPredicateInEachWatch(t *testing.T) {
	reject := func(name string) predicate.Predicate {
		return predicate.NewPredicateFuncs(func(obj client.Object) bool { return obj.GetName() != name })
	}
	names := []string{"1", "2", "3", "4", "5", "accepted"}
	for method, addWatch := range configMapWatches {
		t.Run(method, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				server := servertest.New()
				recorder := runOnServer(t, server, func(b *Builder) *Builder {
					b.WithEventFilter(reject("1"))
					addWatch(b, WithPredicates(reject("2"), reject("3")), WithPredicates(reject("4")))
					return b.WithEventFilter(reject("5"))
				})

				putOwnedConfigMaps(server, names...)
				time.Sleep(time.Second)
				recorder.wantReconciled("after the creations", "accepted")

				putOwnedConfigMaps(server, names...)
				time.Sleep(time.Second)
				recorder.wantReconciled("after the updates", "accepted")

				for _, name := range names {
					server.Remove("configmaps", "a", name)
				}
				time.Sleep(time.Second)
				recorder.wantReconciled("after the deletions", "accepted")
			})
		})
	}
}

// With OnlyMetadata, events carry only the object's metadata. The predicate accepts nothing else.
func TestOnlyMetadataInEachWatch(t *testing.T) {
	isMetadata := predicate.NewPredicateFuncs(func(obj client.Object) bool {
		return apiutil.FormOf(obj) == apiutil.Metadata
	})
	for method, addWatch := range configMapWatches {
		t.Run(method, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				server := servertest.New()
				putOwnedConfigMaps(server, "web")

				recorder := runOnServer(t, server, func(b *Builder) *Builder {
					addWatch(b, WithPredicates(isMetadata), OnlyMetadata)
					return b
				})

				recorder.wantReconciled("at the start", "web")
			})
		})
	}
}

// With Optional, the controller starts without the watched kind, and watches it once it is
// installed.
func TestOptionalInEachWatch(t *testing.T) {
	kind := &corev1.ConfigMap{}
	optionalWatches := map[string]func(*Builder) *Builder{
		"Owns":            func(b *Builder) *Builder { return b.Owns(kind, Optional) },
		"Owns metadata":   func(b *Builder) *Builder { return b.Owns(kind, OnlyMetadata, Optional) },
		"Watches":         func(b *Builder) *Builder { return b.Watches(kind, toItself, Optional) },
		"WatchesMetadata": func(b *Builder) *Builder { return b.WatchesMetadata(kind, toItself, Optional) },
	}
	for method, addWatch := range optionalWatches {
		t.Run(method, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				server := servertest.New()
				server.Uninstall("configmaps")
				server.Put(&corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: "a", Name: "early"}})

				recorder := runOnServer(t, server, func(b *Builder) *Builder {
					return addWatch(b.For(&corev1.Pod{}))
				})
				recorder.wantReconciled("without the kind", "early")

				server.Install(servertest.Resource{Name: "configmaps", Kind: mapKind})
				putOwnedConfigMaps(server, "late")
				time.Sleep(5 * time.Minute) // until the watch has found the kind
				recorder.wantReconciled("with the kind", "late")
			})
		})
	}
}

// A second call for the same kind adds a watch instead of replacing the first. Each watch here
// delivers one name.
func TestRepeatedCallsAddUp(t *testing.T) {
	channelWith := func(name string) source.Source {
		events := make(chan event.GenericEvent, 1)
		events <- event.GenericEvent{Object: configMap(name)}
		return source.Channel(events, toItself)
	}
	acceptOnly := func(name string) Predicates {
		hasName := func(obj client.Object) bool { return obj.GetName() == name }
		return WithPredicates(predicate.NewPredicateFuncs(hasName))
	}
	synctest.Test(t, func(t *testing.T) {
		server := servertest.New()
		putOwnedConfigMaps(server, "1", "2", "3", "4")
		kind := &corev1.ConfigMap{}

		recorder := runOnServer(t, server, func(b *Builder) *Builder {
			return b.For(&corev1.Pod{}).
				Owns(kind, acceptOnly("1")).
				Owns(kind, acceptOnly("2")).
				Watches(kind, toItself, acceptOnly("3")).
				Watches(kind, toItself, acceptOnly("4")).
				WatchesRawSource(channelWith("5")).
				WatchesRawSource(channelWith("6"))
		})

		recorder.wantReconciled("at the start", "1", "2", "3", "4", "5", "6")
	})
}

// runOnServer builds a controller, and runs it in a real manager until the test ends. The returned
// fakeManager only starts that manager, and records the reconciled names.
func runOnServer(t *testing.T, server *servertest.Server, addWatches func(*Builder) *Builder) *fakeManager {
	recorder := newFakeManager(t)
	options := manager.Options{Scheme: recorder.scheme, Logger: funcr.New(func(_, _ string) {}, funcr.Options{})}
	options.Metrics.BindAddress = "0" // no metrics server
	options.Controller.SkipNameValidation = new(true)
	mgr, err := manager.New(server.Config(), options)
	must(t, err)

	b := addWatches(ControllerManagedBy(mgr).Named("options"))
	must(t, b.Complete(recorder.reconciler()))

	must(t, recorder.Add(mgr))
	stop := recorder.start()
	t.Cleanup(func() {
		stop()
		time.Sleep(2 * time.Minute) // a reflector may be waiting to retry
	})
	time.Sleep(time.Second) // until the controller has synced
	return recorder
}

// putOwnedConfigMaps creates or updates ConfigMaps in the namespace "a". Each is controlled by a
// Pod of the same name, so that For, Owns and Watches all queue the same key.
func putOwnedConfigMaps(server *servertest.Server, names ...string) {
	for _, name := range names {
		owner := metav1.OwnerReference{APIVersion: "v1", Kind: "Pod", Name: name, Controller: new(true)}
		server.Put(configMap(name, owner))
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
