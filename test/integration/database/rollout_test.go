// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package database_test

import (
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"

	"github.com/wherry-dev/wherry/test/internal/harness"
)

// With the default podManagementPolicy, Kubernetes would wait for the broken pod for ever.
func TestBrokenServerPodIsReplaced(t *testing.T) {
	t.Parallel()
	ns := newNamespace(t)
	operate(t, ns)
	db := shop(ns)
	harness.Must(t, live.Create(t.Context(), db))
	waitUntilReady(t, db)
	server, pod := &appsv1.StatefulSet{ObjectMeta: named(ns, "shop-server")}, &corev1.Pod{ObjectMeta: named(ns, "shop-server-0")}
	isBroken := func() bool {
		pod.Annotations = nil
		return read(t, pod) && pod.Annotations["wherry.dev/simulate"] != ""
	}
	harness.Must(t, merge(t, server, `{"spec":{"template":{"metadata":{"annotations":{"wherry.dev/simulate":"image-pull-error"}}}}}`))
	harness.Within(t, harness.Timeout, "the pod is broken", isBroken)
	harness.Must(t, merge(t, server, `{"spec":{"template":{"metadata":{"annotations":{"wherry.dev/simulate":null}}}}}`))
	harness.Within(t, harness.Timeout, "the pod is replaced", func() bool { return !isBroken() })
	waitUntilReady(t, db)
}
