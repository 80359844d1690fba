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
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

// newerRestart is the Restart type of an operator that is newer than the installed CRD. That CRD
// lacks status.progress.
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

// docs/patterns/workflows.md advises to return after an action, and to let keep.Status store its result.
// With an outdated CRD, keep.Status still stores the known fields. keep.SaveStatus fails and stores
// nothing, so the action would run again.
func TestResultOfAnActionIsLeftToStatus(t *testing.T) {
	t.Parallel()
	newer := runtime.NewScheme()
	newer.AddKnownTypeWithName(api.GroupVersion.WithKind("Restart"), &newerRestart{})
	metav1.AddToGroupVersion(newer, api.GroupVersion)
	c, err := client.New(env.Config, client.Options{Scheme: newer})
	harness.Must(t, err)

	for _, tc := range []struct {
		name            string
		callSaveStatus  bool
		wantErr         bool
		wantStoredPhase string
	}{
		{name: "SaveStatus", callSaveStatus: true, wantErr: true, wantStoredPhase: ""},
		{name: "left to Status", callSaveStatus: false, wantErr: false, wantStoredPhase: "Planning"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			stored := newRestart(createNamespace(t))
			create(t, stored)
			restart := &newerRestart{}
			harness.Must(t, c.Get(t.Context(), client.ObjectKeyFromObject(stored), restart))
			action := func(ctx context.Context, restart *newerRestart) (ctrl.Result, error) {
				restart.Status.Phase = "Planning"
				restart.Status.Progress = "1/3"
				if tc.callSaveStatus {
					return ctrl.Result{}, keep.SaveStatus(ctx, c, restart)
				}
				return ctrl.Result{RequeueAfter: time.Second},
					keep.Waiting("SnapshotTaken", "the next phase is about to start")
			}

			_, err := keep.Status(t.Context(), c, restart, action)

			if (err != nil) != tc.wantErr {
				t.Errorf("got error %v, want an error: %t", err, tc.wantErr)
			}
			harness.Must(t, reload(t, stored))
			expect.Equal(t, "stored phase", stored.Status.Phase, tc.wantStoredPhase)
		})
	}
}
