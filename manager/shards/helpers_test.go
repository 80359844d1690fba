// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package shards_test

import (
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-logr/logr/funcr"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/manager"
	"github.com/wherry-dev/wherry/manager/shards"
)

// This file has helpers for the tests that run whole replicas against a fake API server.

// unsharded, as the shard count of world.start, starts a manager with ordinary leader election.
const unsharded = 0

type (
	// kinds lists kinds by one empty object each, as shards.Options does.
	kinds = []client.Object
	// shardsPerReplica says how many shards each replica owns. An unsharded leader counts as one.
	shardsPerReplica = map[string]int
	// replicaOption changes the options of a replica before world.start creates it.
	replicaOption = func(*manager.Options, *shards.Options)
)

// runOnFakeClock runs a subtest inside synctest.Test.
func runOnFakeClock(t *testing.T, name string, test func(*testing.T)) {
	t.Run(name, func(t *testing.T) { synctest.Test(t, test) })
}

// settle passes enough virtual time for a replica to start and do its work.
func settle() { time.Sleep(5 * time.Second) }

// withSetup replaces the replica's default controller with those that setup adds to each shard.
func withSetup(setup func(manager.Manager) error) replicaOption {
	return func(_ *manager.Options, o *shards.Options) { o.Setup = setup }
}

// withByUID shards the given kinds by UID instead of by namespace.
func withByUID(objects ...client.Object) replicaOption {
	return func(_ *manager.Options, o *shards.Options) { o.ByUID = objects }
}

// withWhole makes every shard cache all objects of the given kinds.
func withWhole(objects ...client.Object) replicaOption {
	return func(_ *manager.Options, o *shards.Options) { o.Whole = objects }
}

// withLog sends the replica's log to a recorder.
func withLog(logs *lineRecorder) replicaOption {
	return func(o *manager.Options, _ *shards.Options) {
		o.Logger = funcr.New(func(_, line string) { logs.add(line) }, funcr.Options{})
	}
}

func newPod(namespace, name string) *corev1.Pod {
	return &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: name}}
}

// lineRecorder collects lines from several goroutines. Each of its checks consumes all lines, so
// the next check sees only newer ones.
type lineRecorder struct {
	mu    sync.Mutex
	lines []string
}

func (r *lineRecorder) add(line string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.lines = append(r.lines, line)
}

// drain removes all lines, and returns them sorted.
func (r *lineRecorder) drain() []string {
	r.mu.Lock()
	defer r.mu.Unlock()
	sorted := slices.Sorted(slices.Values(r.lines))
	r.lines = nil
	return sorted
}

// wantExactly checks that just the given lines were recorded, in any order.
func (r *lineRecorder) wantExactly(t *testing.T, what string, want ...string) {
	t.Helper()
	expect.Equal(t, what, r.drain(), slices.Sorted(slices.Values(want)))
}

// wantLineWith checks that some line contains want.
func (r *lineRecorder) wantLineWith(t *testing.T, want string) {
	t.Helper()
	expect.Contains(t, "recorded lines", strings.Join(r.drain(), "\n"), want)
}

// wantLoggedError checks that the alphabetically first error in a log contains want. If want is
// empty, the log must have no error.
func (r *lineRecorder) wantLoggedError(t *testing.T, want string) {
	t.Helper()
	isInfo := func(line string) bool { return strings.HasPrefix(line, `"level"`) }
	errorLines := slices.DeleteFunc(r.drain(), isInfo)
	switch {
	case want == "":
		expect.Equal(t, "logged errors", strings.Join(errorLines, "\n"), "")
	case len(errorLines) == 0:
		t.Errorf("no error was logged, want one with %q", want)
	default:
		expect.Contains(t, "first logged error", errorLines[0], want)
	}
}
