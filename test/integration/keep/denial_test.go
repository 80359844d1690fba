// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep_test

import (
	"context"
	"errors"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/webhook/admission"
)

// These tests are about webhooks that deny a write with status 409, the status of a stale read.

const overlapMessage = "it overlaps with another"

// denyWith409 installs a webhook that denies all writes of sample's kind, and waits until it does.
// The result holds the number of denials that are left.
func (f *fixture) denyWith409(sample manifest, reason metav1.StatusReason, message string) *atomic.Int32 {
	var left atomic.Int32
	left.Store(1 << 30)
	resource := strings.ToLower(f.object(sample).GetKind()) + "s"
	f.installWebhook("CREATE, UPDATE, DELETE", resource, func(context.Context, admission.Request) admission.Response {
		if left.Add(-1) < 0 {
			return admission.Allowed("")
		}
		response := admission.Errored(http.StatusConflict, errors.New(message))
		response.Result.Reason = reason
		return response
	})

	f.waitUntilCreateIsRejected(f.object(sample.named("probe")))
	return &left
}

// A denial makes the owner not ready, whichever write it hits, and never causes a replacement.
func TestDenialWith409IsReported(t *testing.T) {
	changed := secretYAML.with("metadata.labels", "{zone: b}")
	writes := map[string]func(*fixture) error{
		"creation":            func(f *fixture) error { return f.applyChild(secretYAML.named("new")) },
		"update":              func(f *fixture) error { return f.applyChild(changed) },
		"update with Replace": func(f *fixture) error { return f.applyChild(changed, keep.Replace) },
		"pruning":             func(f *fixture) error { return f.applyChildren() },
		"plain write":         func(f *fixture) error { return liveClient.Update(f.Context(), f.object(changed)) },
	}
	for name, write := range writes {
		for _, reason := range []metav1.StatusReason{"", metav1.StatusReasonConflict, metav1.StatusReasonAlreadyExists} {
			t.Run(name+", reason="+string(reason), func(t *testing.T) {
				f := newFixture(t)
				child := f.mustApplyChild(secretYAML)
				f.must(f.runStatus(doNothing))
				f.denyWith409(secretYAML, reason, overlapMessage)

				err := f.runStatus(func(context.Context, *Site) error { return write(f) })

				f.wantError(err, overlapMessage)
				f.wantConditions(reconciling("Retrying"))
				expect.Contains(t, "message of Ready", f.readyCondition().Message, overlapMessage)
				f.wantUnchanged(child)
			})
		}
	}
}

// The dry run before a StatefulSet's creation must not take a denial for a name that is in use.
func TestDenialOfAStatefulSetAsADuplicateIsReported(t *testing.T) {
	f := newFixture(t)
	f.denyWith409(statefulSetYAML, metav1.StatusReasonAlreadyExists, overlapMessage)

	err := f.applyChild(statefulSetYAML, keep.Replace)

	f.wantError(err, overlapMessage)
	f.wantState(err, "Reconciling/Retrying")
}

// The controller logs the first denial, although it is quiet about the first conflicts.
func TestDenialWith409IsLogged(t *testing.T) {
	f := newFixture(t)
	left := f.denyWith409(secretYAML, metav1.StatusReasonConflict, overlapMessage)
	left.Store(1)
	ctx, readLog := recordLog(t)
	mgr := f.newManager(ctrl.Options{Logger: ctrl.LoggerFrom(ctx)})
	work := func(ctx context.Context, _ *Site) (ctrl.Result, error) {
		return ctrl.Result{}, liveClient.Create(ctx, &corev1.Secret{ObjectMeta: f.named("new")}, client.DryRunAll)
	}
	f.must(ctrl.NewControllerManagedBy(mgr).For(&Site{}).Complete(statusReconciler(mgr.GetClient(), work)))

	f.start(mgr)

	f.waitForConditions("Ready=True/Reconciled")
	expect.Contains(t, "log", readLog(), overlapMessage)
}

func TestSingleDenialWith409IsRetriedWithinApply(t *testing.T) {
	f := newFixture(t)
	before := f.mustApplyChild(secretYAML, keep.Replace)
	left := f.denyWith409(secretYAML, metav1.StatusReasonConflict, overlapMessage)
	left.Store(1)

	after := f.mustApplyChild(secretYAML.with("metadata.labels", "{zone: b}"), keep.Replace)

	expect.Equal(t, "the webhook has denied a write, and allowed one", left.Load() < 0, true)
	expect.Equal(t, "zone", after.GetLabels()["zone"], "b")
	expect.Equal(t, "UID", after.GetUID(), before.GetUID())
}

// A webhook that counts objects in a quota can lose a race for it. That says nothing about the owner.
func TestWebhooksOwnConflictLeavesTheOwnerReady(t *testing.T) {
	f := newFixture(t)
	staleErr := liveClient.Update(t.Context(), f.outdateSite())
	f.wantAPIError(staleErr, metav1.StatusReasonConflict)
	f.must(f.runStatus(doNothing))
	f.denyWith409(secretYAML, apierrors.ReasonForError(staleErr), staleErr.Error())

	err := f.runStatus(func(context.Context, *Site) error { return f.applyChild(secretYAML) })

	f.wantError(err, "denied the request")
	f.wantConditions("Ready=True/Reconciled")
}
