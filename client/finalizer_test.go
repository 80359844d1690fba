// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package client

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/client/servertest"
	"github.com/wherry-dev/wherry/internal/expect"
)

const (
	existingFinalizer = "example.com/existing" // is on the Pod when a test starts
	addedFinalizer    = "example.com/added"
	foreignFinalizer  = "example.com/foreign" // belongs to another controller
)

// finalizerChanges has a call of each function under test that changes the Pod of newFinalizerPod.
// The reader is used to get the Pod again after a conflict. If it is nil, the client is used.
var finalizerChanges = map[string]func(context.Context, Client, Reader, Object) error{
	"add": func(ctx context.Context, c Client, reader Reader, obj Object) error {
		return AddFinalizer(ctx, c, reader, obj, addedFinalizer)
	},
	"remove": func(ctx context.Context, c Client, reader Reader, obj Object) error {
		return RemoveFinalizer(ctx, c, reader, obj, existingFinalizer)
	},
}

func newFinalizerPod() *corev1.Pod {
	return &corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{Namespace: "a", Name: "p", Finalizers: []string{existingFinalizer}},
	}
}

// setUpFinalizerTest returns a server with one Pod, a client, and an up-to-date copy of the Pod.
func setUpFinalizerTest(t *testing.T) (*servertest.Server, Client, *corev1.Pod) {
	server := servertest.New()
	c, err := New(server.Config(), Options{Mapper: server.Mapper()})
	noError(t, err)

	obj := newFinalizerPod()
	server.Put(obj)
	server.Load(obj)
	return server, c, obj
}

// The patch replaces the whole list of finalizers. It must not drop one that another controller has
// added since the caller read the object, or that controller's cleanup would never run.
func TestFinalizerOfAnotherWriterStays(t *testing.T) {
	wantFinalizers := map[string][]string{
		"add":    {existingFinalizer, foreignFinalizer, addedFinalizer},
		"remove": {foreignFinalizer},
	}
	for name, change := range finalizerChanges {
		t.Run(name, func(t *testing.T) {
			server, c, obj := setUpFinalizerTest(t)
			newer := obj.DeepCopy()
			newer.Finalizers = append(newer.Finalizers, foreignFinalizer)
			server.Put(newer)

			noError(t, change(t.Context(), c, nil, obj))

			stored := server.Object("pods", "a", "p")
			expect.Equal(t, "stored finalizers", stored.GetFinalizers(), wantFinalizers[name])

			// The call has updated obj, so a second one has nothing to do.
			server.Forget()
			noError(t, change(t.Context(), c, nil, obj))
			expect.Equal(t, "requests of the second call", len(server.Requests()), 0)
		})
	}
}

// An object that was recreated under the same name is a different object, and must not be changed.
// The caller's object is gone, which is an error for AddFinalizer only.
func TestFinalizersOfANewObjectWithTheNameStay(t *testing.T) {
	for name, change := range finalizerChanges {
		t.Run(name, func(t *testing.T) {
			server, c, deleted := setUpFinalizerTest(t)
			server.Remove("pods", "a", "p")
			recreated := server.Put(newFinalizerPod())

			err := change(t.Context(), c, nil, deleted)

			if name == "add" {
				wantReason(t, "AddFinalizer", err, metav1.StatusReasonNotFound)
			} else {
				noError(t, err)
			}
			expect.Equal(t, "stored Pod", server.Object("pods", "a", "p"), recreated)
		})
	}
}

// A patch that conflicts is tried five times. Any other error is returned at once.
func TestFinalizersAreRetriedOnlyAfterConflicts(t *testing.T) {
	tests := []struct {
		code        int
		reason      metav1.StatusReason
		wantPatches int
	}{
		{code: http.StatusConflict, reason: metav1.StatusReasonConflict, wantPatches: 5},
		{code: http.StatusServiceUnavailable, reason: metav1.StatusReasonServiceUnavailable, wantPatches: 1},
	}
	for name, change := range finalizerChanges {
		for _, tc := range tests {
			t.Run(name+"/"+string(tc.reason), func(t *testing.T) {
				server, c, obj := setUpFinalizerTest(t)
				server.Intercept(func(r *servertest.Request, serve serveFunc) (*http.Response, error) {
					if r.Verb == http.MethodPatch {
						return nil, servertest.Failure(tc.code, tc.reason, "rejected")
					}
					return serve()
				})

				err := change(t.Context(), c, nil, obj)

				wantReason(t, name, err, tc.reason)
				expect.Equal(t, "patches sent", server.Count("PATCH"), tc.wantPatches)
			})
		}
	}
}

// Without a resourceVersion as its precondition, the patch could overwrite other finalizers.
func TestFinalizersNeedAResourceVersion(t *testing.T) {
	for name, change := range finalizerChanges {
		server, c, obj := setUpFinalizerTest(t)
		obj.ResourceVersion = ""

		err := change(t.Context(), c, nil, obj)

		expect.Contains(t, name+": error", fmt.Sprint(err), "no resourceVersion")
		expect.Equal(t, name+": requests sent", len(server.Requests()), 0)
	}
}

// After a conflict, the object comes from the given reader, because a cache may be stale.
func TestFinalizersAreReadAgainWithTheGivenReader(t *testing.T) {
	for name, change := range finalizerChanges {
		t.Run(name, func(t *testing.T) {
			server, c, obj := setUpFinalizerTest(t)
			original := obj.DeepCopy()
			newer := obj.DeepCopy()
			newer.Spec.NodeName = "other-node" // any change causes a conflict
			server.Put(newer)

			// If the reader fails, the call ends after its first patch.
			err := change(t.Context(), c, &failingCache{}, obj)

			expect.ErrorIs(t, "with a failing reader", err, errInjected)
			expect.Equal(t, "requests sent", len(server.Requests()), 1)
			expect.Equal(t, "the caller's Pod", obj, original)

			// With a working reader, the retry succeeds, even if the caller does not know the UID.
			server.Forget()
			obj.UID = ""
			noError(t, change(t.Context(), c, c, obj))

			if slices.Equal(obj.Finalizers, original.Finalizers) {
				t.Errorf("finalizers are still %q, want them changed", obj.Finalizers)
			}
			if patch := string(server.Requests()[0].Body); strings.Contains(patch, "uid") {
				t.Errorf("first patch = %s, want no UID precondition", patch)
			}
		})
	}
}
