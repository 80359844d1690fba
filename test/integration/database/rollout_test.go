// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package database_test

import (
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"

	"github.com/wherry-dev/wherry/test/internal/harness"
)

// When a broken pod template of the server's StatefulSet is repaired, its pod is replaced. With the
// default podManagementPolicy, Kubernetes would wait forever for the broken pod to become ready.
func TestBrokenServerPodIsReplaced(t *testing.T) {
	harness.Need(t, harness.Cluster)
	t.Parallel()
	ns := createNamespace(t)
	startOperator(t, ns)
	db := newDatabase(ns)
	harness.Must(t, live.Create(t.Context(), db))
	waitUntilReady(t, db)

	// This annotation makes the simulated kubelet fail to start a pod.
	const (
		breakTemplate  = `{"spec":{"template":{"metadata":{"annotations":{"wherry.dev/simulate":"image-pull-error"}}}}}`
		repairTemplate = `{"spec":{"template":{"metadata":{"annotations":{"wherry.dev/simulate":null}}}}}`
	)
	isBroken := func() bool {
		pod := &corev1.Pod{ObjectMeta: objectMeta(ns, "shop-server-0")}
		return readIfExists(t, pod) && pod.Annotations["wherry.dev/simulate"] != ""
	}
	server := &appsv1.StatefulSet{ObjectMeta: objectMeta(ns, "shop-server")}
	harness.Must(t, mergePatch(t, server, breakTemplate))
	harness.Within(t, harness.Timeout, "the pod is broken", isBroken)

	harness.Must(t, mergePatch(t, server, repairTemplate))

	harness.Within(t, harness.Timeout, "the pod is replaced", func() bool { return !isBroken() })
	waitUntilReady(t, db)
}
