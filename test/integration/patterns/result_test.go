// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package patterns_test

import (
	"context"
	"slices"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/examples/patterns/api"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

// newerRestart is the Restart of an operator that is newer than the CRD, which lacks status.progress.
type newerRestart struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata"`
	Status            struct {
		Conditions []metav1.Condition `json:"conditions,omitempty"`
		Phase      string             `json:"phase,omitempty"`
		Progress   string             `json:"progress,omitempty"`
	} `json:"status"`
}

func (in *newerRestart) DeepCopyObject() runtime.Object {
	out := *in
	in.DeepCopyInto(&out.ObjectMeta)
	out.Status.Conditions = slices.Clone(in.Status.Conditions)
	return &out
}

// The advice of docs/workflows.md: with an old CRD, only keep.Status stores that an action has run.
func TestResultOfAnActionIsLeftToStatus(t *testing.T) {
	t.Parallel()
	newer := runtime.NewScheme()
	newer.AddKnownTypeWithName(api.GroupVersion.WithKind("Restart"), &newerRestart{})
	metav1.AddToGroupVersion(newer, api.GroupVersion)
	c, err := client.New(env.Config, client.Options{Scheme: newer})
	harness.Must(t, err)
	for saves, storedPhase := range map[bool]string{true: "", false: "Planning"} {
		_, stored := statefulSet(newNamespace(t), 1)
		create(t, stored)
		restart := &newerRestart{}
		harness.Must(t, c.Get(t.Context(), client.ObjectKeyFromObject(stored), restart))
		_, err := keep.Status(t.Context(), c, restart, func(ctx context.Context, restart *newerRestart) (ctrl.Result, error) {
			restart.Status.Phase, restart.Status.Progress = "Planning", "1/3"
			if saves {
				return ctrl.Result{}, keep.SaveStatus(ctx, c, restart)
			}
			return ctrl.Result{RequeueAfter: time.Second},
				keep.Waiting("SnapshotTaken", "the next phase is about to start")
		})
		harness.Must(t, want(err != nil, saves), read(t, stored))
		harness.Must(t, want(stored.Status.Phase, storedPhase))
	}
}
