// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache

import (
	"sync"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/wherry-dev/wherry/cache/internal/ownwrites"
)

// errRestored makes the reflector list the latest state, as after any version that the server no longer has.
var errRestored = apierrors.NewResourceExpired("the API server has gone back to an older state")

// restoreState follows an informer through a restore of the server's storage from a backup. The server then accepts a
// watch from a version that it has not reached, and sends nothing, so the reflector cannot notice.
type restoreState struct {
	store func() string // returns the version that the store has reached

	mu       sync.Mutex
	restores int
	noticed  chan struct{} // closed from a restore until the reflector asks for the latest state
	mustList bool          // the same, as a value
	outdated string        // the store's version from then until it is filled again
}

// storeVersion returns the version that the store has reached, or "" while its objects are from before a restore.
func (r *restoreState) storeVersion() string {
	r.mu.Lock()
	defer r.mu.Unlock()
	version := r.store()
	if r.mustList || version == r.outdated {
		return ""
	}
	r.outdated = ""
	return version
}

// admit is called before each request of the reflector. It refuses those that build on a version from before a restore.
// The channel is closed when the next restore is noticed.
func (r *restoreState) admit(asksForLatest bool) (<-chan struct{}, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.mustList {
		if !asksForLatest {
			return nil, errRestored
		}
		r.mustList, r.noticed, r.outdated = false, make(chan struct{}), r.store()
	}
	return r.noticed, nil
}

// count returns how many restores have been noticed.
func (r *restoreState) count() int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.restores
}

// notice records the restore after the given count, and reports whether the caller is the first to do so.
func (r *restoreState) notice(count int) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.restores != count || r.mustList {
		return false
	}
	r.restores, r.mustList = count+1, true
	close(r.noticed)
	return true
}

// expectVersion is called before a request for the server's latest state. The function that it returns takes the version
// of the answer. If the process had seen a newer one, it has the kind listed again.
func (i *informer) expectVersion(before ownwrites.Pending) func(answered string) {
	restores := i.lister.restore.count()
	seen := before.Newest(i.storeVersion())
	return func(answered string) {
		if !ownwrites.Older(answered, seen) || !i.lister.restore.notice(restores) {
			return
		}
		i.writes.Reset()
		i.lister.health.log.Error(errRestored, "The API server's storage seems to be restored from a backup, will list the kind again",
			"cachedVersion", seen, "serverVersion", answered,
			"advice", "restore etcd with --bump-revision and --mark-compacted, or restart all programs that watch the cluster")
		i.restored()
	}
}
