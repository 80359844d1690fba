// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package rehearsal

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/test/internal/events"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

// The error of a running operator is among the likely causes of a failure.
func TestReconcileErrorIsALikelyCause(t *testing.T) {
	t.Parallel()
	rehearsal := startExample(t, renderExample(t))
	defer func() { harness.Must(t, rehearsal.Stop()) }()
	none := corev1.ResourceList{"services": resource.MustParse("0")}
	quota := &corev1.ResourceQuota{
		ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: "no-services"},
		Spec:       corev1.ResourceQuotaSpec{Hard: none},
	}
	harness.Must(t, rehearsal.admin.Create(t.Context(), quota))
	retryUntilSuccess(t, rehearsal, func(ctx context.Context) error {
		service := &corev1.Service{ObjectMeta: quota.ObjectMeta, Spec: corev1.ServiceSpec{Ports: []corev1.ServicePort{{Port: 80}}}}
		if rehearsal.admin.Create(ctx, service, client.DryRunAll) == nil {
			return errors.New("the quota is not enforced")
		}
		return nil
	})

	harness.Must(t, rehearsal.admin.Create(t.Context(), website("a")))

	retryUntilSuccess(t, rehearsal, func(context.Context) error {
		causes := rehearsal.LikelyCauses()
		if !strings.HasPrefix(causes, "The latest reconcile error") || !strings.Contains(causes, quota.Name) {
			return errors.New("the causes lack a reconcile error about the quota: " + causes)
		}
		return nil
	})
}

// The operator's own pod runs nothing, so its events are no cause of a failure.
func TestOperatorPodIsNoLikelyCause(t *testing.T) {
	t.Parallel()
	const env = "        env:\n"
	rehearsal := startExample(t, replaceOnce(t, renderExample(t), env, "        envFrom: [{secretRef: {name: absent}}]\n"+env))
	defer func() { harness.Must(t, rehearsal.Stop()) }()
	harness.Within(t, harness.Timeout, "an event about the Secret", func() bool {
		return strings.Contains(events.Warnings(rehearsal.Config, time.Time{}, nil), "absent")
	})

	if causes := rehearsal.LikelyCauses(); strings.Contains(causes, "absent") {
		t.Errorf("got the causes %q, want none about the Secret", causes)
	}
}
