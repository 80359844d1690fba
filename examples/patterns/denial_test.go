// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package patterns

import (
	"context"
	"errors"
	"testing"
	"time"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/interceptor"
	"github.com/wherry-dev/wherry/examples/patterns/api"
)

// A webhook can deny a write with the NotFound of its own read. The object is then not gone.
func TestDenialWith404IsReturned(t *testing.T) {
	deniedErr := apierrors.NewNotFound(corev1.Resource("configmaps"), "policy")
	deniedErr.ErrStatus.Message = `admission webhook "a" denied the request: ` + deniedErr.Error()
	denials := interceptor.Funcs{
		Delete: func(
			context.Context, client.WithWatch, client.Object, ...client.DeleteOption,
		) error {
			return deniedErr
		},
		SubResourceApply: func(
			context.Context, client.Client, string, runtime.ApplyConfiguration,
			...client.SubResourceApplyOption,
		) error {
			return deniedErr
		},
	}
	setPods := func(context.Context, types.NamespacedName, []corev1.Pod) error { return nil }

	for name, all := range map[string]objects{
		"agent":   {&api.Trace{ObjectMeta: named("web")}},
		"backup":  {daily(), job("web-1", batchv1.JobFailed)},
		"restart": {restartIn("Deleting", time.Minute), pair(), member("p"), member("q")},
		"remote":  {beingDeleted(remoteApp()), kubeconfig(), anchor()},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, all...)
			w.WithWatch = interceptor.NewClient(w.WithWatch, denials)
			byName := reconcilers(t, w)
			byName["agent"] = &Agent{Client: w, SetPods: setPods}

			_, err := byName[name].Reconcile(t.Context(), request)

			if !errors.Is(err, deniedErr) {
				t.Errorf("got %v, want %v", err, deniedErr)
			}
		})
	}
}

// Somebody else can delete an object between the read and the deletion. That is no failure.
func TestDeletingWhatIsGoneSucceeds(t *testing.T) {
	for name, all := range map[string]objects{
		"restart": {restartIn("Deleting", time.Minute), pair(), member("p"), member("q")},
		"remote":  {beingDeleted(remoteApp()), kubeconfig(), anchor()},
	} {
		t.Run(name, func(t *testing.T) {
			deletions := 0
			w := newWorld(t, all...)
			w.WithWatch = interceptor.NewClient(w.WithWatch, interceptor.Funcs{
				Delete: func(
					context.Context, client.WithWatch, client.Object, ...client.DeleteOption,
				) error {
					deletions++
					return apierrors.NewNotFound(corev1.Resource("pods"), "p")
				},
			})

			_, err := reconcilers(t, w)[name].Reconcile(t.Context(), request)

			must(t, err)
			wantEqual(t, "the deletions", deletions, 1)
		})
	}
}
