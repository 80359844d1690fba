// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package argocd lets tests check that a user's data survives Argo CD. It simulates the deletions
// that Argo CD makes when it tracks objects by label.
package argocd

import (
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

// InstanceLabel holds the name of the Application that an object belongs to.
const InstanceLabel = "app.kubernetes.io/instance"

// Operation is a reason for Argo CD to delete objects. Its value is the name of the sync option
// that can forbid it.
type Operation string

const (
	Prune  Operation = "Prune"  // a sync finds an object that is not in git
	Delete Operation = "Delete" // the Application is deleted
)

// Run simulates the operation for an Application that has no Secrets or PVCs in git. app holds the
// Application's name and target namespace.
//
// Argo CD tracks each Secret and PVC that has the Application's label and no owner reference, and
// deletes it unless a sync option forbids that. Run returns the names of all tracked objects,
// deleted or not. The namespace must not contain a StatefulSet, because Argo CD would treat it as
// the owner of its PVCs.
func (o Operation) Run(t *testing.T, c client.Client, app client.ObjectKey) (tracked []string) {
	t.Helper()
	for _, kind := range []string{"PersistentVolumeClaim", "Secret"} {
		var list metav1.PartialObjectMetadataList
		list.SetGroupVersionKind(corev1.SchemeGroupVersion.WithKind(kind + "List"))
		harness.Must(t, c.List(t.Context(), &list, client.InNamespace(app.Namespace), client.MatchingLabels{InstanceLabel: app.Name}))
		for _, obj := range list.Items {
			if len(obj.OwnerReferences) > 0 {
				continue
			}
			tracked = append(tracked, obj.Name)
			options := strings.Split(obj.Annotations["argocd.argoproj.io/sync-options"], ",")
			if !slices.Contains(options, string(o)+"=false") {
				harness.Must(t, c.Delete(t.Context(), &obj, client.PropagationPolicy(metav1.DeletePropagationForeground)))
			}
		}
	}
	return tracked
}
