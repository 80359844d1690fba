// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package listwatch

import (
	"sync"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/wherry-dev/wherry/cache/internal/ownwrites"
)

// errRestored is a ResourceExpired error, to which the reflector responds by listing the latest
// state.
var errRestored = apierrors.NewResourceExpired("the API server's resourceVersion went backwards")

// restoreState tracks an informer's recovery after the server's storage is restored from a backup.
// The reflector cannot detect a restore by itself, because the server accepts a watch from a
// resourceVersion that it has not reached, and simply sends nothing.
//
// Recovery takes three steps:
//
//  1. Something unusual, such as an interrupted watch, raises a suspicion (suspect).
//  2. We ask the server for its latest version. If that is older than one we have seen before, the
//     server was restored (notice).
//  3. The reflector's requests are rejected until it lists the latest state (admit).
type restoreState struct {
	rawVersion func() string // returns the version that the store has reached

	mu       sync.Mutex
	restores int // number of restores noticed

	// suspicions counts the calls of suspect, and cleared counts those that have since been checked
	// against a response of the server.
	suspicions, cleared int

	phase restorePhase

	// noticed is closed while the phase is mustList.
	noticed chan struct{}

	// staleVersion is the version that the store had when the phase became awaitingList. While the
	// store still has this version, it has not received the new list.
	staleVersion string
}

// A restorePhase describes how far the informer has recovered from the latest restore.
type restorePhase int

const (
	storeIsValid restorePhase = iota // no restore was noticed, or the store has been filled again
	mustList                         // the reflector has yet to request the latest state
	awaitingList                     // it has done so, but the store has yet to receive the list
)

// storeVersion returns the version that the store has reached, or "" while its objects are from
// before a restore.
func (r *restoreState) storeVersion() string {
	r.mu.Lock()
	defer r.mu.Unlock()

	version := r.rawVersion()
	r.checkForNewListLocked(version)
	if r.phase != storeIsValid {
		return ""
	}
	return version
}

// checkForNewListLocked ends the awaitingList phase if the store's version has changed. client-go
// does not tell us when the store has received a list, so we check whenever the version is read.
// The phase must end for good, because the restored server may reach staleVersion again.
func (r *restoreState) checkForNewListLocked(storeVersion string) {
	if r.phase == awaitingList && storeVersion != r.staleVersion {
		r.phase = storeIsValid
	}
}

// admit is called before each request of the reflector. After a restore, it rejects requests until
// one asks for the latest state. The returned channel is closed when the next restore is noticed.
func (r *restoreState) admit(asksForLatest bool) (<-chan struct{}, error) {
	r.mu.Lock()
	defer r.mu.Unlock()

	if r.phase == mustList {
		if !asksForLatest {
			return nil, errRestored
		}
		r.phase = awaitingList
		r.noticed = make(chan struct{})
		r.staleVersion = r.rawVersion()
	}
	return r.noticed, nil
}

// suspect records a sign of a restore. Without such a sign, an old version proves nothing, because
// some aggregated API servers give a list the version of its newest item.
func (r *restoreState) suspect() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.suspicions++
}

// counts returns how many restores have been noticed and suspected, and whether any suspicion has
// yet to be checked.
func (r *restoreState) counts() (restores, suspicions int, open bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.restores, r.suspicions, r.suspicions > r.cleared
}

// clear marks suspicions as checked. The caller passes the number that counts returned before it
// asked the server, so that any suspicion raised during the request remains to be checked.
func (r *restoreState) clear(suspicions int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.cleared = max(r.cleared, suspicions)
}

// notice records a restore, which ends the open watch and forces a relist. Several concurrent
// requests may detect the same restore, so the caller passes knownRestores, the number that counts
// returned before its request. If another caller has already recorded the restore, notice does
// nothing and returns false.
func (r *restoreState) notice(knownRestores int) bool {
	r.mu.Lock()
	defer r.mu.Unlock()

	if r.restores != knownRestores || r.phase == mustList {
		return false
	}
	r.restores++
	r.phase = mustList
	close(r.noticed)
	return true
}

// SuspectRestore schedules a check of whether the server was restored from a backup. It does not
// wait for the check.
func (s *Source) SuspectRestore() {
	s.restore.suspect()
	s.AskForVersion()
}

// A restoreCheck uses one request for the server's latest state to detect a restore from a backup.
// Its fields capture the state from before that request was sent.
type restoreCheck struct {
	source      *Source
	seenVersion string // the newest version that the process had seen

	restores, suspicions int  // how many had been recorded
	suspected            bool // whether any of the suspicions had yet to be checked
}

// beginRestoreCheck must be called before a request for the server's latest state, with the newest
// version that the process has seen. The caller then passes the version of the response to finish.
func (s *Source) beginRestoreCheck(seenVersion string) restoreCheck {
	restores, suspicions, suspected := s.restore.counts()
	return restoreCheck{source: s, seenVersion: seenVersion, restores: restores, suspicions: suspicions, suspected: suspected}
}

// finish forces a relist if a restore was suspected and serverVersion is older than the version
// that the process had seen. Either way, it clears the suspicions that were raised before the
// request.
func (c restoreCheck) finish(serverVersion string) {
	s := c.source
	defer s.restore.clear(c.suspicions)

	wentBack := ownwrites.Older(serverVersion, c.seenVersion)
	if !c.suspected || !wentBack {
		return
	}

	// This also ends the open watch.
	isFirst := s.restore.notice(c.restores)
	if !isFirst {
		return
	}

	s.health.log.Error(errRestored, "The API server's storage appears to have been restored from a backup, relisting",
		"cachedVersion", c.seenVersion, "serverVersion", serverVersion,
		"advice", "restore etcd with --bump-revision and --mark-compacted, or restart all controllers that watch the cluster")
	s.hooks.Restored()
}
