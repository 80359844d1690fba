// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package reconciler

import (
	"context"
	"errors"
	"testing"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/interceptor"
)

// A webhook can deny a write with the NotFound of its own read. The written object still exists
// then, so the reconcile must fail and be retried.
func TestNotFoundOfAWebhookIsAnError(t *testing.T) {
	denialErr := apierrors.NewNotFound(corev1.Resource("secrets"), "policy")
	denialErr.ErrStatus.Message = `admission webhook "policy.example.com" denied the request: secrets "policy" not found`
	denyPods := interceptor.Funcs{
		Patch: func(context.Context, client.WithWatch, client.Object, client.Patch, ...client.PatchOption) error {
			return denialErr
		},
		Delete: func(context.Context, client.WithWatch, client.Object, ...client.DeleteOption) error {
			return denialErr
		},
	}
	denyStatus := interceptor.Funcs{
		SubResourcePatch: func(context.Context, client.Client, string, client.Object, client.Patch, ...client.SubResourcePatchOption) error {
			return denialErr
		},
	}
	tests := map[string]struct {
		replicas int32
		pod      *corev1.Pod
		webhook  interceptor.Funcs
	}{
		"adopt":   {replicas: 1, pod: pod("p"), webhook: denyPods},
		"release": {replicas: 1, pod: pod("p", owned, labelled("db")), webhook: denyPods},
		"delete":  {replicas: 0, pod: pod("p", owned), webhook: denyPods},
		"status":  {replicas: 1, pod: pod("p", owned), webhook: denyStatus},
	}
	for name, c := range tests {
		t.Run(name, func(t *testing.T) {
			tc := newTestCluster(t, set(c.replicas), c.pod)

			err := tc.reconcileWith(c.webhook)

			if !errors.Is(err, denialErr) {
				t.Errorf("got %v, want %v", err, denialErr)
			}
		})
	}
}
