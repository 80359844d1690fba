// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package readiness_test

import (
	"cmp"
	"testing"
	"testing/synctest"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/controller/keep/internal/outcome"
	"github.com/wherry-dev/wherry/internal/expect"
)

// A status without observedGeneration is not trusted if it is older than our change. No event may end
// that wait, so the owner is polled when the ten seconds are over.
func TestUndatedStatusIsNotTrustedJustAfterAChange(t *testing.T) {
	const ours, foreign = `{"f:metadata":{"f:labels":{"f:wherry.dev/children":{}}}}`, `{"f:metadata":{"f:labels":{"f:team":{}}}}`
	isTrue := conditionsYAML("Ready=True")
	for name, tc := range map[string]struct {
		kind, status, applied string // the defaults are customKind, isTrue and ours
		applyAge, statusAge   time.Duration
		rule                  keep.Rule
		wantWait              time.Duration
	}{
		"just changed":         {statusAge: time.Hour, wantWait: 10 * time.Second},
		"changed a while ago":  {applyAge: 7 * time.Second, statusAge: time.Hour, wantWait: 3 * time.Second},
		"with ReadyWhen":       {statusAge: time.Hour, rule: keep.ReadyWhen("Ready"), wantWait: 10 * time.Second},
		"a silent controller":  {applyAge: 10 * time.Second, statusAge: time.Hour},
		"a newer status":       {applyAge: time.Second},
		"in the same second":   {},
		"somebody relabels it": {applied: foreign, statusAge: time.Hour},
		"the server is ahead":  {applyAge: -time.Minute, statusAge: time.Hour},
		"a dated status":       {status: currentGeneration + isTrue, statusAge: time.Hour},
		"a dated condition":    {status: conditionsYAML("Ready=True, observedGeneration: 2"), statusAge: time.Hour},
		"with NoStatus":        {statusAge: time.Hour, rule: keep.NoStatus},
		"a built-in kind":      {kind: serviceKind, statusAge: time.Hour},
		"only configuration":   {kind: "monitoring.coreos.com/v1 ServiceMonitor", statusAge: time.Hour},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				ago := func(age time.Duration) *metav1.Time { return new(metav1.NewTime(time.Now().Add(-age))) }
				obj := objectAtGeneration2(t, cmp.Or(tc.kind, customKind), "", cmp.Or(tc.status, isTrue))
				obj.SetManagedFields([]metav1.ManagedFieldsEntry{
					{Operation: "Apply", Time: ago(tc.applyAge), FieldsV1: metav1.NewFieldsV1(cmp.Or(tc.applied, ours))},
					{Operation: "Update", Time: ago(tc.statusAge), FieldsV1: metav1.NewFieldsV1(`{"f:status":{}}`)},
				})
				child := keep.With(obj, tc.rule)

				state, _ := outcome.Of(keep.Ready(child), false)

				expect.Equal(t, "poll", state.Poll, tc.wantWait)
				expect.Equal(t, "is ready", state.Condition == "Ready", tc.wantWait == 0)
				expect.Equal(t, "holds back a stage", holdsBackAStage(child), tc.wantWait > 0)
			})
		})
	}
}
