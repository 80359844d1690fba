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

func TestAgentTracesOnlyItsAppAndRetriesAReport(t *testing.T) {
	gone := apierrors.NewNotFound(schema.GroupResource{}, "web")
	for answer, want := range map[error]error{errInjected: errInjected, gone: nil} {
		w := newWorld(t, &api.Trace{ObjectMeta: named("web"), Spec: api.TraceSpec{App: "db"}},
			member("p"), elsewhere(member("q")), labelled(member("r"), "app", "shop"))
		c := interceptor.NewClient(w, interceptor.Funcs{
			SubResourceApply: func(context.Context, client.Client, string, runtime.ApplyConfiguration, ...client.SubResourceApplyOption) error {
				return answer
			},
		})
		var traced []string
		_, err := (&Agent{c, "node", func(_ context.Context, trace types.NamespacedName, pods []corev1.Pod) error {
			for _, pod := range pods {
				traced = append(traced, trace.String()+" "+pod.Name)
			}
			return nil
		}}).Reconcile(t.Context(), request)
		wantEqual(t, "the pods", traced, []string{"a/web p"})
		if !errors.Is(err, want) {
			t.Errorf("got %v, want %v", err, want)
		}
	}
}
