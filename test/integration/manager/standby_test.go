// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package manager_test

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/client-go/rest"
	"k8s.io/utils/ptr"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/manager"
)

// listCounter is a transport that counts the lists of whole ConfigMaps. It ignores lists of
// metadata, which a warm standby does send when it is elected.
type listCounter struct {
	next  http.RoundTripper
	count *atomic.Int64
}

func (l *listCounter) RoundTrip(req *http.Request) (*http.Response, error) {
	query := req.URL.Query()
	getsConfigMaps := req.Method == http.MethodGet && strings.HasSuffix(req.URL.Path, "/configmaps")
	// A watch that starts with the existing objects is also a list.
	isList := query.Get("watch") == "" || query.Get("sendInitialEvents") != ""
	onlyMetadata := strings.Contains(req.Header.Get("Accept"), "PartialObjectMetadata")
	if getsConfigMaps && isList && !onlyMetadata {
		l.count.Add(1)
	}
	return l.next.RoundTrip(req)
}

// reconcileRecorder records when each object was reconciled first.
type reconcileRecorder struct {
	mu sync.Mutex
	at map[string]time.Time
}

func (r *reconcileRecorder) Reconcile(_ context.Context, req ctrl.Request) (ctrl.Result, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.at[req.Name].IsZero() {
		r.at[req.Name] = time.Now()
	}
	return ctrl.Result{}, nil
}

func (r *reconcileRecorder) count() int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return len(r.at)
}

// startWarmReplica starts a replica with a warm controller for the ConfigMaps of a namespace, and
// counts its lists of them.
func startWarmReplica(t *testing.T, counter *atomic.Int64) (*replica, *reconcileRecorder) {
	t.Helper()
	cfg := rest.CopyConfig(config)
	cfg.Wrap(func(next http.RoundTripper) http.RoundTripper { return &listCounter{next, counter} })
	o := electionOptions("standby")
	o.Controller.EnableWarmup = ptr.To(true)
	o.Cache.ByObject = map[client.Object]cache.ByObject{
		&corev1.ConfigMap{}: {Namespaces: map[string]cache.Config{"default": {}}},
	}
	m, err := manager.New(cfg, o)
	must(t, err)

	reconciler := &reconcileRecorder{at: map[string]time.Time{}}
	must(t, ctrl.NewControllerManagedBy(m).For(&corev1.ConfigMap{}).Complete(reconciler))
	return runInBackground(t, m), reconciler
}

// TestWarmStandby checks that a replica that waits for the lease has synced caches and a filled
// queue, so that it can start at once when it is elected.
func TestWarmStandby(t *testing.T) {
	const objects = 200
	for i := range objects {
		must(t, client.IgnoreAlreadyExists(live.Create(t.Context(), configMap(fmt.Sprint("standby-", i)))))
	}
	var leaderLists, standbyLists atomic.Int64
	leader, _ := startWarmReplica(t, &leaderLists)
	leader.awaitElection(t, timeout)

	// The standby fills its cache, but reconciles nothing.
	standby, reconciled := startWarmReplica(t, &standbyLists)
	eventually(t, timeout, "the standby's cache is filled", func() bool {
		if standbyLists.Load() == 0 {
			return false // a read would start the informer, which the warm-up must do
		}
		var cached corev1.ConfigMapList
		err := standby.GetCache().List(t.Context(), &cached, client.InNamespace("default"))
		return err == nil && len(cached.Items) >= objects
	})
	time.Sleep(2 * retryPeriod) // gives a wrong reconcile time to happen
	expect.Equal(t, "objects reconciled before the election", reconciled.count(), 0)

	// Once elected, it reconciles everything without another list.
	listsBefore := standbyLists.Load()
	must(t, leader.stop())
	elected := standby.awaitElection(t, timeout)
	eventually(t, timeout, "everything is reconciled", func() bool { return reconciled.count() >= objects })
	t.Logf("%d objects reconciled %s after the election",
		reconciled.count(), time.Since(elected).Round(time.Millisecond))
	expect.Equal(t, "lists during the takeover", standbyLists.Load()-listsBefore, 0)

	must(t, standby.stop())
}
