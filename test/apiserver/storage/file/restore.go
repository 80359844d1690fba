// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package file

import (
	"bytes"
	"cmp"
	"context"
	"slices"
	"strings"
)

// Snapshot is the content of a store at one revision. It is kept in memory and can only be restored to the same store.
type Snapshot struct {
	store *Store
	index index
	rev   int64
}

// Revision returns the revision at which the snapshot was taken.
func (p *Snapshot) Revision() int64 { return p.rev }

// Snapshot takes a snapshot. It copies nothing: the snapshot only keeps in memory what is changed or deleted later.
func (s *Store) Snapshot() *Snapshot {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return &Snapshot{store: s, index: s.index, rev: s.rev}
}

// Restored is the result of Restore.
type Restored struct {
	// Revision is the revision of the store afterwards.
	Revision int64
	// Deleted are the keys that were created since the snapshot, including those that were deleted before that.
	Deleted []string
	// Written are the keys that were changed or deleted since the snapshot.
	Written []string
}

// Restore makes the store contain the same as when the snapshot was taken. It writes the difference as ordinary events with
// new revisions, in one batch, so all watches continue and see the changes. Other writers wait meanwhile.
//
// First it deletes the keys that were created since the snapshot, in descending order of their rank. Then it writes those
// that were changed or deleted, in ascending order. If rank is nil, CRDs rank below all other objects.
func (s *Store) Restore(ctx context.Context, p *Snapshot, rank func(key string) int) (Restored, error) {
	if p.store != s {
		return Restored{}, errForeignSnapshot
	}
	if rank == nil {
		rank = definitionsFirst
	}
	var result Restored
	err := s.do(&request{run: func() error {
		result = Restored{Revision: s.rev}
		r := &request{ctx: ctx}
		if err := s.writable(r); err != nil {
			return err
		}
		deletes, puts := difference(p.index, s.index)
		slices.SortStableFunc(deletes, func(x, y write) int { return cmp.Compare(rank(y.key), rank(x.key)) })
		slices.SortStableFunc(puts, func(x, y write) int { return cmp.Compare(rank(x.key), rank(y.key)) })
		for _, w := range deletes {
			result.Deleted = append(result.Deleted, w.key)
		}
		for _, w := range puts {
			result.Written = append(result.Written, w.key)
		}
		r.writes = append(deletes, puts...)
		if len(r.writes) == 0 {
			return nil
		}
		b := batch{store: s, now: s.now().UnixNano(), rev: s.rev}
		b.add(r)
		if err := s.writeBatch(&b); err != nil {
			return apiError(err)
		}
		s.publish(b.events)
		result.Revision = s.rev
		return nil
	}})
	if err != nil {
		return Restored{}, err
	}
	return result, nil
}

// definitionsFirst ranks custom resource definitions below all other objects: Restore writes them first and deletes them
// last.
func definitionsFirst(key string) int {
	if strings.Contains(key, "/apiextensions.k8s.io/customresourcedefinitions/") {
		return 0
	}
	return 1
}

// difference returns the writes that change the content of a store from now to then.
func difference(then, now index) (deletes, puts []write) {
	remove := func(v *version) {
		deletes = append(deletes, write{op: op{kind: opDelete, key: v.key}, expect: anyRevision})
	}
	now.ascend("", "", func(v *version) bool {
		old := then.get(v.key)
		// An object that was deleted and created again is another object: watchers must see that the newer one is deleted.
		if old == nil || old.created != v.created && !sameContent(old, v) {
			remove(v)
		}
		return true
	})
	then.ascend("", "", func(v *version) bool {
		if newer := now.get(v.key); newer == nil || !sameContent(newer, v) {
			w := write{op: op{kind: opPut, key: v.key, value: v.value, expires: v.expires}, expect: anyRevision, created: v.created}
			puts = append(puts, w)
		}
		return true
	})
	return deletes, puts
}

func sameContent(a, b *version) bool {
	return a == b || bytes.Equal(a.value, b.value) && a.expires == b.expires
}
