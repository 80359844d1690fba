// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package file

import (
	"strings"
	"testing"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apiserver/pkg/apis/example"
	"k8s.io/apiserver/pkg/storage"
)

func podOfSize(size int) *example.Pod {
	return &example.Pod{ObjectMeta: metav1.ObjectMeta{Name: "p"}, Spec: example.PodSpec{NodeName: strings.Repeat("x", size)}}
}

// A data directory may hold an object above the limit. It can be read, shrunk, and deleted even
// if it has a finalizer. Once it fits, the limit applies to it.
func TestStoredObjectAboveTheLimit(t *testing.T) {
	const key, limit = "/pods/a/p", 1000
	dir, ctx := t.TempDir(), t.Context()
	unlimited := openTest(t, Options{Dir: dir})
	noError(t, podStorageFromRESTOptions(t, unlimited).Create(ctx, key, podOfSize(3*limit), nil, 0))
	noError(t, unlimited.Close())

	pods := podStorageFromRESTOptions(t, openTest(t, Options{Dir: dir, MaxObjectBytes: limit}))
	replace := func(pod *example.Pod) error {
		update := storage.SimpleUpdate(func(runtime.Object) (runtime.Object, error) { return pod, nil })
		return pods.GuaranteedUpdate(ctx, key, &example.Pod{}, false, nil, update, nil)
	}
	terminating := podOfSize(3 * limit)
	terminating.DeletionTimestamp = new(metav1.Now())

	wantEqual(t, "stored size", len(listPodsUnder(t, pods, "/pods")[0].Spec.NodeName), 3*limit)
	wantErrorIs(t, "marking it as deleted", replace(terminating), nil)
	wantErrorIs(t, "creating another", pods.Create(ctx, "/pods/b/p", podOfSize(2*limit), nil, 0), rpctypes.ErrRequestTooLarge)
	noError(t, replace(podOfSize(2*limit)))
	noError(t, replace(podOfSize(limit/2)))
	wantErrorIs(t, "growing again", replace(podOfSize(2*limit)), rpctypes.ErrRequestTooLarge)
	noError(t, pods.Delete(ctx, key, &example.Pod{}, nil, storage.ValidateAllObjectFunc, nil, storage.DeleteOptions{}))
}
