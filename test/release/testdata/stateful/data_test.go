// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package e2e

import (
	"testing"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/client"

	"example.com/sites/api/v1alpha1"
)

// A deleted Site goes away after its backup, and leaves its PVC and its password behind.
func TestDataOutlivesTheSite(t *testing.T) {
	operator := start(t, v1alpha1.AddToScheme, batchv1.AddToScheme, corev1.AddToScheme)
	site := readSample(t, "apps_v1alpha1_site.yaml", &v1alpha1.Site{})
	named := func(suffix string) ctrl.ObjectMeta {
		return ctrl.ObjectMeta{Namespace: site.Namespace, Name: site.Name + suffix}
	}
	patch := func(obj client.Object, body string) {
		must(t, operator.Patch(t.Context(), obj, client.RawPatch(types.MergePatchType, []byte(body))))
	}
	must(t, operator.Create(t.Context(), site))
	operator.WaitForCondition(t, site, "Ready")

	// A second finalizer keeps the Site, and with it the Job, until the test has seen that Job.
	patch(site, `{"metadata":{"finalizers":["apps.example.org/backup","example.com/test"]}}`)
	must(t, operator.Delete(t.Context(), site))
	operator.WaitForReason(t, site, "Deleting")

	backup := &batchv1.Job{ObjectMeta: named("-backup")}
	must(t, operator.Get(t.Context(), client.ObjectKeyFromObject(backup), backup))
	if backup.Status.Succeeded != 1 {
		t.Errorf("%d pods of the backup have succeeded, want 1", backup.Status.Succeeded)
	}
	if len(site.Finalizers) != 1 {
		t.Fatalf("the Site has the finalizers %v, want only the test's", site.Finalizers)
	}

	patch(site, `{"metadata":{"finalizers":null}}`)
	operator.WaitUntilGone(t, site)

	pvc := &corev1.PersistentVolumeClaim{ObjectMeta: named("-data")}
	password := &corev1.Secret{ObjectMeta: named("-password")}
	for _, obj := range []client.Object{pvc, password} {
		must(t, operator.Get(t.Context(), client.ObjectKeyFromObject(obj), obj))
		if obj.GetDeletionTimestamp() != nil || len(obj.GetOwnerReferences()) > 0 {
			t.Errorf("%s is not retained: %v", obj.GetName(), obj)
		}
	}
}
