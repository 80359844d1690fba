// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package operatortest

import (
	"fmt"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/fake"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/test/internal/harness"
	"github.com/wherry-dev/wherry/test/operatortest/internal/missing"
)

func webService() *corev1.Service {
	return &corev1.Service{ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: "web"}}
}

// A matching condition counts unless it was observed for an older generation of the object.
func TestCheckConditions(t *testing.T) {
	stored := webService()
	stored.Generation = 2
	stored.Status.Conditions = []metav1.Condition{
		{Type: "A", Reason: "Old", ObservedGeneration: 1},
		{Type: "B", Reason: "Current", ObservedGeneration: 2},
		{Type: "C", Reason: "NoGeneration"},
	}
	c := fake.NewClientBuilder().WithObjects(stored).Build()
	checkReason := func(reason string) error {
		matches := func(condition metav1.Condition) bool { return condition.Reason == reason }
		return checkConditions(t.Context(), c, webService(), missing.Layout{}, "lacks it", matches)
	}

	expect.ErrorIs(t, "current condition", checkReason("Current"), nil)
	expect.ErrorIs(t, "condition without a generation", checkReason("NoGeneration"), nil)
	expect.Contains(t, "old condition", fmt.Sprint(checkReason("Old")), "web lacks it in generation 2")
	// The error lists the conditions that the object does have.
	expect.Contains(t, "absent condition", fmt.Sprint(checkReason("Absent")), "Current")
}

// Until an object is gone, checkGone says why it still exists.
func TestCheckGone(t *testing.T) {
	ctx := t.Context()
	service := webService()
	service.UID = "current"
	service.Finalizers = []string{"example.com/dns"}
	c := fake.NewClientBuilder().WithObjects(service).Build()

	err := checkGone(ctx, c, service)
	expect.Contains(t, "before Delete", fmt.Sprint(err), "web is not being deleted")

	predecessor := service.DeepCopy()
	predecessor.UID = "earlier"
	expect.ErrorIs(t, "earlier object of the same name", checkGone(ctx, c, predecessor), nil)

	harness.Must(t, c.Delete(ctx, service))
	err = checkGone(ctx, c, service)
	expect.Contains(t, "after Delete", fmt.Sprint(err), `has the finalizers ["example.com/dns"]`)

	harness.Must(t, client.RemoveFinalizer(ctx, c, nil, service, "example.com/dns"))
	expect.ErrorIs(t, "without the finalizer", checkGone(ctx, c, service), nil)
}

// An object without conditions gets advice about its controller only if nobody wrote its status.
func TestAdviceAboutAnUnwrittenStatus(t *testing.T) {
	c := fake.NewClientBuilder().WithReturnManagedFields().Build()
	hasAdvice := func() bool {
		err := checkConditions(t.Context(), c, webService(), missing.Layout{}, "is not Ready", nil)
		return strings.Contains(fmt.Sprint(err), "Nothing has written its status")
	}

	service := webService()
	harness.Must(t, c.Create(t.Context(), service))
	expect.Equal(t, "advice for a new object", hasAdvice(), true)

	service.Status.LoadBalancer.Ingress = []corev1.LoadBalancerIngress{{Hostname: "web"}}
	harness.Must(t, c.Status().Update(t.Context(), service))
	expect.Equal(t, "advice after a write of the status", hasAdvice(), false)
}
