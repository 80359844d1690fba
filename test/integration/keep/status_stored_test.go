// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep_test

import (
	"context"
	"testing"

	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/internal/expect"
)

// In these tests, the work inside keep.Status sends writes of its own.

// A field that the work stores, and then clears in memory, is cleared on the server too. To notice
// that, Status reads the stored status again if the work has written the object.
func TestSavedStatusFieldIsCleared(t *testing.T) {
	for name, options := range cacheConfigurations {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			c := f.cachedClient(options())
			storeAndClearAddress := func(ctx context.Context, site *Site) error {
				site.Status.Address = "pending"
				err := c.Status().Update(ctx, site)
				site.Status.Address = ""
				return err
			}

			// In the second run, the status in memory ends as it began, but still needs a write.
			for range 2 {
				f.must(f.runStatusWith(c, storeAndClearAddress))

				f.wantConditions("Ready=True/Reconciled") // reloads f.site
				expect.Equal(t, "stored status.address", f.site.Status.Address, "")
			}
		})
	}
}

// It is no error if the object is gone by the time that its status would be written.
func TestObjectIsGoneBeforeItsStatus(t *testing.T) {
	f := newFixture(t)

	err := f.runStatus(deleteSite)

	f.must(err)
}

// That also holds with the role of a new project, which may patch the status but not the object.
func TestDeletedObjectNeedsNoPermissionToPatch(t *testing.T) {
	f := newFixture(t)
	groups := []string{"example.com"}
	limitedClient := f.newClient(f.configWithRole(
		rbacv1.PolicyRule{APIGroups: groups, Resources: []string{"sites"}, Verbs: []string{"get", "list", "watch"}},
		rbacv1.PolicyRule{APIGroups: groups, Resources: []string{"sites/status"}, Verbs: []string{"patch"}},
	))
	f.waitUntil("the role is in effect", func() error {
		return limitedClient.Get(t.Context(), client.ObjectKeyFromObject(f.site), f.site)
	})

	err := f.runStatusWith(limitedClient, deleteSite)

	f.must(err)
}

// deleteSite deletes the Site as an administrator.
func deleteSite(ctx context.Context, site *Site) error {
	return liveClient.Delete(ctx, site)
}

// Unlike a conflict from a stale read, one between field managers does not go away by itself. So
// the status must report it.
func TestConflictOfFieldManagersIsAnError(t *testing.T) {
	f := newFixture(t)
	f.must(f.runStatus(doNothing)) // the Site starts out ready
	f.create(f.configMap("page", "theirs"))
	applyWithoutForce := func(context.Context, *Site) error {
		const body = `{"apiVersion":"v1","kind":"ConfigMap","data":{"index.html":"ours"}}`
		page := &corev1.ConfigMap{ObjectMeta: f.named("page")}
		patch := client.RawPatch(types.ApplyPatchType, []byte(body))
		return liveClient.Patch(t.Context(), page, patch, client.FieldOwner("operator"))
	}

	err := f.runStatus(applyWithoutForce)

	f.wantAPIError(err, metav1.StatusReasonConflict)
	f.wantConditions(reconciling("Retrying"))
}
