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
	"k8s.io/client-go/rest"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/keep"
)

func TestSavedStatusFieldIsCleared(t *testing.T) {
	for name, options := range managers {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			c := f.clientOf(options())
			for range 2 { // in the second run, the status ends as it began
				_, err := keep.Status(t.Context(), c, f.site, func(ctx context.Context, site *Site) (ctrl.Result, error) {
					site.Status.Address = "pending"
					err := c.Status().Update(ctx, site)
					site.Status.Address = ""
					return ctrl.Result{}, err
				})
				f.must(err)
				f.equal(f.conditions(), "Ready=True/Reconciled")
				f.equal(f.site.Status.Address, "")
			}
		})
	}
}

// The role is that of a new project, which may not patch its own kind.
func TestDeletedObjectNeedsNoPermissionToPatch(t *testing.T) {
	f := newFixture(t)
	group := []string{"example.com"}
	f.must(live.Create(t.Context(), &rbacv1.Role{ObjectMeta: f.named("operator"), Rules: []rbacv1.PolicyRule{
		{APIGroups: group, Resources: []string{"sites"}, Verbs: []string{"get", "list", "watch"}},
		{APIGroups: group, Resources: []string{"sites/status"}, Verbs: []string{"patch"}},
	}}))
	f.must(live.Create(t.Context(), &rbacv1.RoleBinding{
		ObjectMeta: f.named("operator"),
		RoleRef:    rbacv1.RoleRef{Kind: "Role", Name: "operator"},
		Subjects:   []rbacv1.Subject{{Kind: "User", Name: f.ns}},
	}))
	config := rest.CopyConfig(cfg)
	config.Impersonate.UserName = f.ns
	c, err := client.New(config, client.Options{Scheme: scheme})
	f.must(err)
	f.untilSuccess(func() error { return c.Get(t.Context(), client.ObjectKeyFromObject(f.site), f.site) })

	_, err = keep.Status(t.Context(), c, f.site, func(ctx context.Context, site *Site) (ctrl.Result, error) {
		return ctrl.Result{}, live.Delete(ctx, site)
	})
	f.must(err)
}

func TestConflictOfFieldManagersIsAnError(t *testing.T) {
	f := newFixture(t)
	f.must(f.report(func(*Site) error { return nil }))
	f.must(live.Create(t.Context(), f.configMap("page", "theirs")))
	const body = `{"apiVersion":"v1","kind":"ConfigMap","data":{"index.html":"ours"}}`
	err := f.report(func(*Site) error {
		page := &corev1.ConfigMap{ObjectMeta: f.named("page")}
		return live.Patch(t.Context(), page, client.RawPatch(types.ApplyPatchType, []byte(body)), client.FieldOwner("operator"))
	})
	f.wantAPIError(err, metav1.StatusReasonConflict)
	f.equal(f.conditions(), waiting("Retrying"))
}
