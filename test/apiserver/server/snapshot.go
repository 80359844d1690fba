// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package server

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/wherry-dev/wherry/test/apiserver/storage/file"
)

// restoreLimit is how long Restore waits until the server's own parts have seen its changes.
const restoreLimit = 10 * time.Second

// Snapshot is the state of a server's objects at one moment. It can only be used with the same server while it is running.
type Snapshot struct{ state *file.Snapshot }

// Revision returns the resourceVersion at the time of the snapshot.
func (p *Snapshot) Revision() int64 { return p.state.Revision() }

// Restored is the result of a Restore.
type Restored struct {
	// Revision is the resourceVersion after the restore. It is never lower than before.
	Revision int64 `json:"revision"`
	// Deleted is the number of newer objects that were deleted.
	Deleted int `json:"deleted"`
	// Written is the number of objects that were changed or deleted since the snapshot, and are restored.
	Written int `json:"written"`
}

// Snapshot takes a snapshot. This takes microseconds. Old versions of objects that are changed later stay in memory.
func (s *Server) Snapshot() *Snapshot { return &Snapshot{state: s.parts.store.Snapshot()} }

// Restore restores the state of a snapshot. Writers wait in the meantime. The differences are ordinary events with new resource
// versions. So watches continue, except those of kinds whose definition has changed. Restored objects keep their UID. If another
// object has the same name, it is deleted first. Restore returns when the authorizer, admission, the handler of custom resources
// and discovery have seen all changes. The server's controllers are stopped before and started again afterwards, because their
// memory would be wrong.
//
// Concurrent calls wait for each other. ctx limits the wait, but does not undo the changes.
func (s *Server) Restore(ctx context.Context, p *Snapshot) (Restored, error) {
	s.restoring.Lock()
	defer s.restoring.Unlock()
	if err := s.parts.dataPath.Check(); err != nil {
		return Restored{}, fmt.Errorf("restore: %w", err)
	}
	s.controllers.Stop()
	done, err := s.parts.store.Restore(ctx, p.state, nil)
	if err != nil {
		return Restored{}, errors.Join(fmt.Errorf("restore: %w", err), s.startControllers(s.halting))
	}
	out := Restored{Revision: done.Revision, Deleted: len(done.Deleted), Written: len(done.Written)}
	limited, cancel := context.WithTimeoutCause(ctx, restoreLimit, errors.New("it took longer than "+restoreLimit.String()))
	defer cancel()
	release := context.AfterFunc(s.halting, cancel)
	defer release()
	if err := s.settle(limited, changes(done)); err != nil {
		return out, errors.Join(fmt.Errorf("restored, but the server has not seen all of it: %w", err), s.startControllers(s.halting))
	}
	return out, s.startControllers(s.halting)
}

// change is a key that a Restore has written, with its revision.
type change struct {
	key      string
	revision int64
	deleted  bool
}

// changes returns the writes of a Restore. Each has its own revision; the last one has that of the store.
func changes(r file.Restored) []change {
	out := make([]change, 0, len(r.Deleted)+len(r.Written))
	revision := r.Revision - int64(len(r.Deleted)+len(r.Written))
	for _, key := range r.Deleted {
		revision++
		out = append(out, change{key: key, revision: revision, deleted: true})
	}
	for _, key := range r.Written {
		revision++
		out = append(out, change{key: key, revision: revision})
	}
	return out
}
