// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-logr/logr/funcr"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/client/servertest"
	"github.com/wherry-dev/wherry/manager"
	metricsserver "github.com/wherry-dev/wherry/manager/metrics/server"
)

// leader is a running manager that has won its election. Its fleet has one cluster, berlin.
type leader struct {
	*world
	fleet  *fleet
	berlin *servertest.Server // the API server of berlin, which world calls "a"
	term   context.Context    // has the values of the leader's context, but is never canceled
	stop   func()             // stops the manager, and waits for it

	mu  sync.Mutex
	log string // everything that the manager has logged
}

// withLeader starts a leader, and calls test with it. Time is virtual, so a sleep costs nothing.
func withLeader(t *testing.T, test func(*leader)) {
	synctest.Test(t, func(t *testing.T) {
		l := &leader{world: &world{t, t.TempDir(), map[string]*servertest.Server{}}}
		l.fleet = &fleet{folder: l.folder, connect: l.connect}
		l.berlin = l.addServer("a")
		l.write("berlin", "a")

		mgr, err := ctrl.NewManager(servertest.New().Config(), ctrl.Options{
			Metrics:                       metricsserver.Options{BindAddress: "0"},
			LeaderElection:                true,
			LeaderElectionID:              "fleet",
			LeaderElectionNamespace:       "default",
			LeaderElectionReleaseOnCancel: true,
			Logger: funcr.New(func(_, line string) {
				l.mu.Lock()
				defer l.mu.Unlock()
				l.log += line + "\n"
			}, funcr.Options{}),
		})
		l.must(err)
		l.must(setup(mgr, l.fleet))

		// The manager starts this runnable once it has become the leader.
		elected, ended := make(chan context.Context), make(chan error)
		l.must(mgr.Add(manager.RunnableFunc(func(ctx context.Context) error {
			elected <- context.WithoutCancel(ctx)
			return nil
		})))

		ctx, cancel := context.WithCancel(t.Context())
		go func() { ended <- mgr.Start(ctx) }()
		l.term = <-elected
		l.stop = sync.OnceFunc(func() {
			cancel()
			l.must(<-ended)
		})
		defer l.stop()

		// The test acts halfway between two reads of the directory, so it never races with one.
		time.Sleep(pollInterval / 2)
		synctest.Wait()
		test(l)
	})
}

func (l *leader) must(err error) {
	l.Helper()
	if err != nil {
		l.Fatal(err)
	}
}

// wantLines checks how often the log matches a regular expression.
func (l *leader) wantLines(want int, pattern string) {
	l.Helper()
	l.mu.Lock()
	defer l.mu.Unlock()
	if got := len(regexp.MustCompile(pattern).FindAllString(l.log, -1)); got != want {
		l.Errorf("%d lines match %s, want %d:\n%s", got, pattern, want, l.log)
	}
}

// A file or a directory that cannot be used is logged, but makes no working cluster leave.
func TestClustersStayWhileFilesCannotBeUsed(t *testing.T) {
	withLeader(t, func(l *leader) {
		l.addServer("b")
		l.write("oslo", "b")

		l.write("broken", "no such server")
		l.must(os.Symlink("circle", filepath.Join(l.folder, "circle"))) // a link to itself
		l.must(os.Mkdir(filepath.Join(l.folder, "archive"), 0o700))
		time.Sleep(pollInterval)
		l.wantLines(1, `Cannot use.*"cluster"="broken"`)
		l.wantLines(1, `Cannot read.*"cluster"="circle"`)

		l.must(os.RemoveAll(l.folder))
		time.Sleep(pollInterval)
		l.wantLines(1, "Cannot read the kubeconfigs")
		l.wantLines(2, "has joined")
		l.wantLines(0, "has left")

		// The two clusters leave only when the manager stops. No further error is logged.
		l.stop()
		l.wantLines(2, "has left")
		l.wantLines(3, `"error"=`)
	})
}

// After the leader has stopped, another replica may lead. So a late write must not be sent.
func TestFormerLeaderCannotWriteToAMember(t *testing.T) {
	withLeader(t, func(l *leader) {
		c := l.fleet.client("berlin")
		l.must(c.Create(l.term, &corev1.Namespace{Name: "early"}))

		l.stop()
		err := c.Create(l.term, &corev1.Namespace{Name: "late"})

		if err == nil || l.berlin.Count("POST namespaces") != 1 {
			l.Errorf("the write was sent; error: %v", err)
		}
	})
}

func TestOnlyTheInfoIsCachedAndItsRepairIsRetried(t *testing.T) {
	withLeader(t, func(l *leader) {
		// While berlin rejects all requests, empty the operator's ConfigMap and add an unrelated
		// one.
		l.berlin.Intercept(func(
			*servertest.Request, func() (*http.Response, error),
		) (*http.Response, error) {
			return nil, servertest.Failure(http.StatusForbidden, metav1.StatusReasonForbidden, "no")
		})
		info := l.berlin.Object("configmaps", "default", infoName)
		delete(info.Object, "data")
		l.berlin.Put(info)
		l.berlin.Put(&corev1.ConfigMap{Namespace: "default", Name: "other"})
		synctest.Wait()

		// Once berlin accepts requests again, a retry repairs the ConfigMap.
		l.berlin.Intercept(nil)
		l.wantInfo("a", "default", "berlin")

		// The unrelated ConfigMap is not in the cache.
		var cached corev1.ConfigMapList
		l.must(l.fleet.client("berlin").List(l.Context(), &cached))
		if len(cached.Items) != 1 {
			l.Errorf("the cache has %v", cached.Items)
		}
	})
}

func TestNothingIsWrittenForWhatHasLeft(t *testing.T) {
	withLeader(t, func(l *leader) {
		// A namespace that is being deleted gets no ConfigMap.
		l.berlin.Put(&corev1.Namespace{Name: "leaving", DeletionTimestamp: new(metav1.Now())})
		l.wantInfo("a", "leaving", "")

		// A request is not an error if its namespace is gone, or its whole cluster.
		missingNamespace := ctrl.Request{Name: "gone"}
		for _, cluster := range []string{"berlin", "gone"} {
			req := request{cluster, missingNamespace}
			_, err := (&clusterInfo{l.fleet}).Reconcile(l.Context(), req)
			l.must(err)
		}
	})
}
