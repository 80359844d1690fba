// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package listwatch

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
	// suspicions counts the signs of a restore, and cleared those that a later answer of the server has refuted.
	suspicions, cleared int
	noticed             chan struct{} // closed from a restore until the reflector asks for the latest state
	mustList            bool          // the same, as a value
	outdated            string        // the store's version from then until it is filled again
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

// suspect records a sign of a restore. Without one, a low version proves nothing: some aggregated servers give a list the
// version of its newest item.
func (r *restoreState) suspect() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.suspicions++
}

// counts returns how many restores have been noticed and suspected, and whether a suspicion is open.
func (r *restoreState) counts() (restores, suspicions int, open bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.restores, r.suspicions, r.suspicions > r.cleared
}

// clear closes the suspicions up to a count.
func (r *restoreState) clear(suspicions int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.cleared = max(r.cleared, suspicions)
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

// SuspectRestore has the source compare its version with the server's soon.
func (s *Source) SuspectRestore() {
	s.restore.suspect()
	s.AskForVersion()
}

// expectVersion is called before a request for the server's latest state, with the newest version that the process has seen. The
// function that it returns takes the version of the answer. If a restore was suspected and that version is older, it has the kind
// listed again.
func (s *Source) expectVersion(seen string) func(answered string) {
	restores, suspicions, suspected := s.restore.counts()
	return func(answered string) {
		defer s.restore.clear(suspicions)
		if !suspected || !ownwrites.Older(answered, seen) || !s.restore.notice(restores) {
			return
		}
		s.health.log.Error(errRestored, "The API server's storage seems to be restored from a backup, will list the kind again",
			"cachedVersion", seen, "serverVersion", answered,
			"advice", "restore etcd with --bump-revision and --mark-compacted, or restart all programs that watch the cluster")
		s.hooks.Restored()
	}
}
