// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache_test

import (
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/labels"
	toolscache "k8s.io/client-go/tools/cache"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/cluster"
)

// eventLog contains the events that an informer's handler got, in order. Each is a string such as
// "add namespace/name".
type eventLog struct {
	mu     sync.Mutex
	events []string
}

// recordEvents adds a handler that records the events of objects with these labels.
func recordEvents(t *testing.T, cl cluster.Cluster, form kindForm, withLabels client.MatchingLabels) *eventLog {
	t.Helper()
	log := &eventLog{}
	record := func(what string, o any) {
		obj, ok := o.(client.Object)
		if tombstone, isTombstone := o.(toolscache.DeletedFinalStateUnknown); isTombstone {
			obj, ok = tombstone.Obj.(client.Object)
		}
		if !ok || !labels.SelectorFromSet(labels.Set(withLabels)).Matches(labels.Set(obj.GetLabels())) {
			return
		}
		log.mu.Lock()
		defer log.mu.Unlock()
		log.events = append(log.events, what+" "+client.ObjectKeyFromObject(obj).String())
	}

	inf, err := cl.GetCache().GetInformer(t.Context(), form.empty())
	must(t, err)
	_, err = inf.AddEventHandler(toolscache.ResourceEventHandlerFuncs{
		AddFunc:    func(o any) { record("add", o) },
		UpdateFunc: func(_, o any) { record("update", o) },
		DeleteFunc: func(o any) { record("delete", o) },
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
	eventually(t, timeout, fmt.Sprintf("%d events have arrived", n), func() bool {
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
