// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package file

// Two of Kubernetes' storage tests also use etcd's client. This file puts that client in front of
// a Store.

import (
	"context"

	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/kubernetes"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apiserver/pkg/storage"
	storagetesting "k8s.io/apiserver/pkg/storage/testing"
)

// deletingClient returns an etcd client that can list all keys of store, and delete several of them
// in one transaction.
func deletingClient(store *Store) *clientv3.Client {
	return &clientv3.Client{KV: deletingKV{store: store}}
}

type deletingKV struct {
	clientv3.KV
	store *Store
}

func (kv deletingKV) Get(context.Context, string, ...clientv3.OpOption) (*clientv3.GetResponse, error) {
	var response clientv3.GetResponse
	kv.store.index.ascend("", "", func(v *version) bool {
		response.Kvs = append(response.Kvs, &mvccpb.KeyValue{Key: []byte(v.key)})
		return true
	})
	return &response, nil
}

func (kv deletingKV) Txn(context.Context) clientv3.Txn { return &deletingTxn{store: kv.store} }

type deletingTxn struct {
	clientv3.Txn
	store     *Store
	deletions []Op
}

func (txn *deletingTxn) Then(ops ...clientv3.Op) clientv3.Txn {
	for _, op := range ops {
		txn.deletions = append(txn.deletions, Op{Key: string(op.KeyBytes()), Expect: anyRevision})
	}
	return txn
}

func (txn *deletingTxn) Commit() (*clientv3.TxnResponse, error) {
	result, err := txn.store.Txn(context.Background(), txn.deletions...)
	return &clientv3.TxnResponse{Succeeded: result.Applied}, err
}

// recordedStorage tells a recorder of etcd's requests what each update and deletion did to its key.
// An attempt counts as a conflict if the key changed during its callback, and as a write if the key
// changed afterwards. Storage reads from memory, so each call simply counts as one read.
type recordedStorage struct {
	*testStorage
	recorder *storagetesting.KubernetesRecorder
}

func newRecordedStorage(b *testStorage) recordedStorage {
	return recordedStorage{testStorage: b, recorder: storagetesting.NewKubernetesRecorder(echoingEtcd{})}
}

func (r recordedStorage) GuaranteedUpdate(ctx context.Context, key string, out runtime.Object, ignoreNotFound bool,
	preconditions *storage.Preconditions, update storage.UpdateFunc, cached runtime.Object,
) error {
	recordChange := r.begin(ctx, key)
	defer recordChange(ownWrite)
	recordedUpdate := func(obj runtime.Object, meta storage.ResponseMeta) (runtime.Object, *uint64, error) {
		defer recordChange(conflict)
		return update(obj, meta)
	}
	return r.testStorage.GuaranteedUpdate(ctx, key, out, ignoreNotFound, preconditions, recordedUpdate, cached)
}

func (r recordedStorage) Delete(ctx context.Context, key string, out runtime.Object, preconditions *storage.Preconditions,
	validate storage.ValidateObjectFunc, cached runtime.Object, opts storage.DeleteOptions,
) error {
	recordChange := r.begin(ctx, key)
	defer recordChange(ownWrite)
	recordedValidate := func(ctx context.Context, obj runtime.Object) error {
		defer recordChange(conflict)
		return validate(ctx, obj)
	}
	return r.testStorage.Delete(ctx, key, out, preconditions, recordedValidate, cached, opts)
}

// begin records a read. The function that it returns records a write with the given outcome if the
// key has changed since the previous call.
func (r recordedStorage) begin(ctx context.Context, key string) (recordChange func(outcome int64)) {
	_, _ = r.recorder.Get(ctx, key, kubernetes.GetOptions{})
	last, _ := r.store.newest(key)
	return func(outcome int64) {
		if now, _ := r.store.newest(key); now != last {
			last = now
			_, _ = r.recorder.OptimisticPut(ctx, key, nil, outcome, kubernetes.PutOptions{})
		}
	}
}

// The outcomes of a write, which echoingEtcd gets in place of the expected revision.
const (
	conflict = iota
	ownWrite
)

// echoingEtcd stores nothing, and answers each write with the outcome that it is given.
type echoingEtcd struct{ kubernetes.Interface }

func (echoingEtcd) Get(context.Context, string, kubernetes.GetOptions) (kubernetes.GetResponse, error) {
	return kubernetes.GetResponse{}, nil
}

func (echoingEtcd) OptimisticPut(_ context.Context, _ string, _ []byte, outcome int64, _ kubernetes.PutOptions,
) (kubernetes.PutResponse, error) {
	return kubernetes.PutResponse{Succeeded: outcome == ownWrite}, nil
}
