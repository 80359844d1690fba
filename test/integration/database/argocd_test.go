// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package database_test

import (
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/test/internal/argocd"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

// When Argo CD deletes an application, it also deletes every object with the application's instance
// label. The PVC with the data must not get that label, and must survive even if somebody adds it.
func TestDataOutlivesAnApplicationOfArgoCD(t *testing.T) {
	harness.Need(t, harness.Cluster)
	t.Parallel()
	ns := createNamespace(t)
	startOperator(t, ns)
	db := newDatabase(ns)
	harness.Must(t, live.Create(t.Context(), db))
	waitUntilReady(t, db)

	// Send Argo CD's requests: first for the Database, then for the other objects that it tracks.
	harness.Must(t, live.Delete(t.Context(), db, client.PropagationPolicy(metav1.DeletePropagationForeground)))
	harness.Within(t, harness.Timeout, "the Database is gone", func() bool { return !readIfExists(t, db) })
	app := client.ObjectKeyFromObject(db)
	expect.Equal(t, "objects that Argo CD tracks", argocd.Delete.Run(t, live, app), nil)

	pvc := &corev1.PersistentVolumeClaim{ObjectMeta: objectMeta(ns, dataPVCName)}
	mustRead(t, pvc)
	unlabelled := pvc.DeepCopy()
	pvc.Labels[argocd.InstanceLabel] = app.Name
	harness.Must(t, live.Patch(t.Context(), pvc, client.MergeFrom(unlabelled)))

	expect.Equal(t, "objects that Argo CD tracks by an added label", argocd.Delete.Run(t, live, app), []string{dataPVCName})
	mustRead(t, pvc)
	expect.Equal(t, "deletionTimestamp of the PVC", pvc.DeletionTimestamp, nil)
}
