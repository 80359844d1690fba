// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache_test

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/labels"
	toolscache "k8s.io/client-go/tools/cache"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/cluster"
)

// TestSelectorTheServerRefuses checks that reads fail at once with the server's error if the cache has a selector for a field that
// the kind does not have.
func TestSelectorTheServerRefuses(t *testing.T) {
	for _, s := range shapes(configMapKind, widgetKind) {
		t.Run(s.String(), func(t *testing.T) {
			cl := start(t, config, func(o *cluster.Options) {
				o.Cache.DefaultFieldSelector = fields.OneTermEqualSelector("spec.nothing", "x")
			})
			err := cl.GetClient().List(t.Context(), s.list())
			if !apierrors.IsBadRequest(err) || !strings.Contains(err.Error(), "spec.nothing") || !strings.Contains(err.Error(), s.kind.Kind) {
				t.Errorf("got %v", err)
			}
		})
	}
}

// eventLog contains the events that a handler got, in order.
type eventLog struct {
	mu     sync.Mutex
	events []string
}

// recordEvents adds a handler that records the events of objects with these labels.
func recordEvents(t *testing.T, cl cluster.Cluster, s shape, of client.MatchingLabels) *eventLog {
	t.Helper()
	log := &eventLog{}
	note := func(what string, o any) {
		obj, ok := o.(client.Object)
		if last, unseen := o.(toolscache.DeletedFinalStateUnknown); unseen {
			obj, ok = last.Obj.(client.Object)
		}
		if !ok || !labels.SelectorFromSet(labels.Set(of)).Matches(labels.Set(obj.GetLabels())) {
			return
		}
		log.mu.Lock()
		defer log.mu.Unlock()
		log.events = append(log.events, what+" "+client.ObjectKeyFromObject(obj).String())
	}
	inf, err := cl.GetCache().GetInformer(t.Context(), s.object("", ""))
	must(t, err)
	_, err = inf.AddEventHandler(toolscache.ResourceEventHandlerFuncs{
		AddFunc: func(o any) { note("add", o) }, UpdateFunc: func(_, o any) { note("update", o) }, DeleteFunc: func(o any) { note("delete", o) },
	})
	must(t, err)
	return log
}

// contains reports whether the handler got an event.
func (log *eventLog) contains(event string) bool {
	log.mu.Lock()
	defer log.mu.Unlock()
	return slices.Contains(log.events, event)
}

// take waits for n events, and a little longer for unexpected ones. It returns and removes all.
func (log *eventLog) take(t *testing.T, n int) []string {
	t.Helper()
	eventually(t, timeout, fmt.Sprintf("there were not %d events", n), func() bool {
		log.mu.Lock()
		defer log.mu.Unlock()
		return len(log.events) >= n
	})
	time.Sleep(300 * time.Millisecond) // wait for a second copy of an event from another watch
	log.mu.Lock()
	defer log.mu.Unlock()
	out := log.events
	log.events = nil
	return out
}
