// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep_test

import (
	"testing"

	appsv1 "k8s.io/api/apps/v1"

	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

// The manual advises against Parallel, and the policy is immutable, so Replace must be a way out.
func TestReplaceChangesThePodManagementPolicy(t *testing.T) {
	harness.Need(t, harness.Collector)
	f := newFixture(t)
	apply := func(policy appsv1.PodManagementPolicyType) error {
		broker := f.broker(3, "db:1")
		broker.Spec.PodManagementPolicy = policy
		return f.reconcileBroker(keep.With(broker, keep.Replace))
	}
	f.must(apply(appsv1.ParallelPodManagement))

	f.waitUntil("the replacement is complete", func() error { return apply(appsv1.OrderedReadyPodManagement) })

	expect.Equal(t, "policy", f.getStatefulSet().Spec.PodManagementPolicy, appsv1.OrderedReadyPodManagement)
}
