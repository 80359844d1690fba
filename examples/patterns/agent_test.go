// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package patterns

import (
	"context"
	"errors"
	"testing"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/interceptor"
	"github.com/wherry-dev/wherry/examples/patterns/api"
)

// The agent gets only the pods with the Trace's app, in the Trace's namespace. If its report fails,
// it returns the error so that the reconcile is retried, unless the Trace is gone.
func TestAgentTracesOnlyItsAppAndRetriesAReport(t *testing.T) {
	gone := apierrors.NewNotFound(schema.GroupResource{}, "web")
	for reportErr, want := range map[error]error{errInjected: errInjected, gone: nil} {
		w := newWorld(t,
			&api.Trace{ObjectMeta: named("web"), Spec: api.TraceSpec{App: "db"}},
			member("p"), // has the label app=db
			elsewhere(member("q")),
			labelled(member("r"), "app", "shop"),
		)
		failingReports := interceptor.NewClient(w, interceptor.Funcs{
			SubResourceApply: func(
				context.Context, client.Client, string, runtime.ApplyConfiguration,
				...client.SubResourceApplyOption,
			) error {
				return reportErr
			},
		})

		var traced []string
		setPods := func(_ context.Context, trace types.NamespacedName, pods []corev1.Pod) error {
			for _, pod := range pods {
				traced = append(traced, trace.String()+" "+pod.Name)
			}
			return nil
		}
		agent := &Agent{Client: failingReports, Node: "node", SetPods: setPods}

		_, err := agent.Reconcile(t.Context(), request)

		wantEqual(t, "the pods", traced, []string{"a/web p"})
		if !errors.Is(err, want) {
			t.Errorf("got %v, want %v", err, want)
		}
	}
}
