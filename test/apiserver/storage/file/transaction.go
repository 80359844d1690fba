// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package file

import (
	"context"
	"fmt"
	"time"
)

// KV is a key with its stored value. The API server uses it where it does not go through storage.Interface: to create
// its first objects, and for the few keys that it reads from etcd directly.
type KV struct {
	Key            string
	Value          []byte // must not be changed
	CreateRevision int64
	ModRevision    int64
	Expires        time.Time // zero for never
}

func kvOf(v *version) *KV {
	kv := &KV{Key: v.key, Value: v.value, CreateRevision: v.created, ModRevision: v.mod}
	if v.expires != 0 {
		kv.Expires = time.Unix(0, v.expires)
	}
	return kv
}

// Op is one write of a transaction.
type Op struct {
	Key    string
	Value  []byte // must not be changed after the call; nil deletes the key
	Expect int64  // the ModRevision that the key must have: 0 if it must not exist, -1 for no condition
	// Expires is when the store deletes the key. Zero means never.
	Expires time.Time
}

// Result is the outcome of a transaction.
type Result struct {
	// Applied reports whether the conditions held and the writes were made.
	Applied bool
	// Revision is the revision of the last write, or of the store if nothing was written.
	Revision int64
	// Current is what the first condition that failed has found, nil if the key did not exist.
	Current *KV
}

// Get returns a key, or nil if it does not exist, and the revision of the store.
func (s *Store) Get(key string) (*KV, int64) {
	v, rev := s.newest(key)
	if v == nil {
		return nil, rev
	}
	return kvOf(v), rev
}

// Put writes a key if its ModRevision is expect. It returns when the write is as durable as the mode promises.
func (s *Store) Put(ctx context.Context, key string, value []byte, expect int64) (Result, error) {
	if value == nil {
		value = []byte{}
	}
	return s.Txn(ctx, Op{Key: key, Value: value, Expect: expect})
}

// Delete deletes a key if its ModRevision is expect. If the key does not exist and expect is -1 or 0, the delete
// counts as applied and changes nothing.
func (s *Store) Delete(ctx context.Context, key string, expect int64) (Result, error) {
	return s.Txn(ctx, Op{Key: key, Expect: expect})
}

// Txn makes all writes if all conditions hold, and none otherwise. The conditions are checked before the first write. Each
// write gets its own revision. Readers see all of the writes or none.
func (s *Store) Txn(ctx context.Context, ops ...Op) (Result, error) {
	r := &request{ctx: ctx}
	for _, o := range ops {
		w := write{op: op{kind: opPut, key: o.Key, value: o.Value}, expect: o.Expect}
		if o.Value == nil {
			w.kind = opDelete
		} else if !o.Expires.IsZero() {
			w.expires = o.Expires.UnixNano()
		}
		if err := checkSize(o.Key, o.Value); err != nil {
			return Result{}, err
		}
		r.writes = append(r.writes, w)
	}
	if err := s.do(r); err != nil {
		return Result{}, err
	}
	result := Result{Applied: r.applied, Revision: r.rev}
	if r.current != nil {
		result.Current = kvOf(r.current)
	}
	return result, nil
}

func checkSize(key string, value []byte) error {
	switch {
	case key == "" || len(key) > maxKeyBytes:
		return fmt.Errorf("a key of %d bytes: the store accepts 1 to %d", len(key), maxKeyBytes)
	case len(value) > maxValueBytes:
		return apiError(fmt.Errorf("%w: %s has %d bytes, the store accepts %d", errTooLarge, key, len(value), maxValueBytes))
	}
	return nil
}
