// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cluster_test

import (
	"context"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/test/internal/guides"
	"github.com/wherry-dev/wherry/test/internal/guides/v1alpha1"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

// The operator has Roles in some namespaces, as after wherry add namespaces.
func TestGuideCopiesInSomeNamespaces(t *testing.T) {
	f := newSiteFixture(t)
	red, green, taken, unwatched := namespace(t), namespace(t), namespace(t), namespace(t)
	watched := []string{f.site.Namespace, red, green, taken}
	for _, ns := range watched {
		f.grant(ns, "children.go", "copies.go")
	}
	copyIn := func(ns string) *corev1.Secret {
		return &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: ns, Name: f.site.Namespace + ".blog"}}
	}
	awaitCopy := func(ns, token string) {
		stored := copyIn(ns)
		hasToken := func() bool { return f.exists(stored) && string(stored.Data["token"]) == token }
		harness.Within(t, harness.Timeout, "the copy has "+token, hasToken)
	}
	copyTo := func(namespaces ...string) {
		f.merge(f.site, `{"metadata":{"annotations":{"copy-to":"`+strings.Join(namespaces, " ")+`"}}}`)
	}
	sync := func(r *guides.SiteReconciler, ctx context.Context, site *v1alpha1.Site) (ctrl.Result, error) {
		return ctrl.Result{}, guides.CopySecret(ctx, r.Client, site, strings.Fields(site.Annotations["copy-to"]))
	}
	original, foreign := &corev1.Secret{ObjectMeta: f.named("login"), StringData: map[string]string{"token": "first"}}, copyIn(taken)
	create(t, original, foreign)

	// A new project does not cache Secrets.
	copyTo(red, green)
	options := f.restrictedOptions(watched...)
	stop := f.operate(options, sync)
	f.waitFor("Reconciling", "remove it from the client's DisableFor")
	stop()

	copyTo(red)
	options.Client.Cache = nil
	stop = f.operate(options, sync)
	f.waitFor("Ready", "Reconciled")
	f.expect(f.exists(copyIn(red)) && !f.exists(copyIn(green)), "only the copy that is no longer wanted is pruned")

	f.delete(copyIn(red))
	awaitCopy(red, "first")
	f.merge(original, `{"stringData":{"token":"second"}}`)
	awaitCopy(red, "second")

	copyTo(unwatched, green)
	f.waitFor("Reconciling", "unknown namespace for the cache")
	awaitCopy(green, "second")
	f.waitUntilGone(copyIn(red))

	copyTo(taken, green, red)
	f.waitFor("Stalled", "NameTaken")
	awaitCopy(red, "second")

	stop()
	delete(options.Cache.DefaultNamespaces, red)
	f.operate(options, sync)

	f.delete(f.site)
	f.waitUntilGone(f.site)
	f.expect(!f.exists(copyIn(green)) && f.exists(original), "the copy is deleted with the Site, and the original stays")
	f.expect(f.exists(copyIn(red)), "the copy in a namespace that is no longer watched stays")
	f.expectUnchanged(foreign)
}
