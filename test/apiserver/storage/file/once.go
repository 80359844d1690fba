// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package file

import (
	"bytes"
	"context"
	"time"

	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apiserver/pkg/storage"
	"k8s.io/apiserver/pkg/storage/etcd3/metrics"
)

// DeleteOnce implements storage.Interface. Only a watch cache calls it, so a server without one
// doesn't.
func (st *Storage) DeleteOnce(ctx context.Context, key string, from *storage.ObjState, out runtime.Object) (err error) {
	start := time.Now()
	defer func() { metrics.RecordEtcdRequest("delete", st.opts.GroupResource, err, start) }()
	key, err = st.key(key, false)
	if err != nil {
		return err
	}

	r := &request{ctx: ctx, writes: []write{{op: op{kind: opDelete, key: key}, expect: from.Rev}}}
	if err := st.store.do(r); err != nil {
		return err
	}
	if !r.applied {
		return storage.NewResourceVersionConflictsError(key, r.rev)
	}
	_, err = st.decode(from.Data, out, r.rev)
	return err
}

// UpdateOnce implements storage.Interface. Like DeleteOnce, it serves only a watch cache.
func (st *Storage) UpdateOnce(ctx context.Context, key string, from *storage.ObjState, obj runtime.Object, ttl uint64,
	out runtime.Object, ignoreNotFound bool,
) (_ *storage.ObjState, err error) {
	start := time.Now()
	defer func() { metrics.RecordEtcdRequest("update", st.opts.GroupResource, err, start) }()
	key, err = st.key(key, false)
	if err != nil {
		return nil, err
	}
	data, err := st.encode(key, obj)
	if err != nil {
		return from, err
	}

	// A state from the cache may be outdated, so only the stored object can prove that the update
	// changes nothing.
	if !from.Stale && !from.FromStorage && bytes.Equal(data, from.Data) {
		if from, err = st.storedState(ctx, key, out, ignoreNotFound); err != nil {
			return nil, err
		}
		if !bytes.Equal(data, from.Data) {
			return from, storage.NewResourceVersionConflictsError(key, from.Rev)
		}
	}
	if !from.Stale && bytes.Equal(data, from.Data) {
		_, err = st.decode(data, out, from.Rev)
		return from, err
	}

	r, err := st.put(ctx, key, data, from.Rev, st.store.deadline(ttl))
	if err != nil {
		return from, err
	}
	if !r.applied {
		return nil, storage.NewResourceVersionConflictsError(key, r.rev)
	}
	_, err = st.decode(data, out, r.rev)
	return from, err
}

// storedState returns the newest state of a key in the form that a watch cache uses.
func (st *Storage) storedState(ctx context.Context, key string, out runtime.Object, ignoreNotFound bool) (*storage.ObjState, error) {
	v, rev := st.store.newest(key)
	s, err := st.load(ctx, key, v, rev, out, ignoreNotFound)
	if err != nil {
		return nil, err
	}
	return &storage.ObjState{
		Obj: s.obj, Data: s.data, Stale: s.stale, Rev: s.rev,
		Meta:    &storage.ResponseMeta{ResourceVersion: uint64(s.rev)},
		Current: true, FromStorage: true,
	}, nil
}
