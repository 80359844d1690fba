// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cluster_test

import (
	"context"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/examples/guides"
	"github.com/wherry-dev/wherry/examples/guides/v1alpha1"
)

// syncCopies copies a Site's Secret to the namespaces in the Site's annotation "copy-to".
func syncCopies(r *guides.SiteReconciler, ctx context.Context, site *v1alpha1.Site) (ctrl.Result, error) {
	namespaces := strings.Fields(site.Annotations["copy-to"])
	return ctrl.Result{}, guides.CopySecret(ctx, r.Client, site, namespaces)
}

// requestCopiesIn sets the annotation that syncCopies reads.
func (f *siteFixture) requestCopiesIn(namespaces ...string) {
	f.Helper()
	f.mergePatch(f.site, `{"metadata":{"annotations":{"copy-to":"`+strings.Join(namespaces, " ")+`"}}}`)
}

// copyIn returns an empty Secret with the name that the copy has in a namespace.
func (f *siteFixture) copyIn(ns string) *corev1.Secret {
	return &corev1.Secret{ObjectMeta: objectMeta(ns, f.site.Namespace+".blog")}
}

// awaitCopy waits until the copy in a namespace has this token.
func (f *siteFixture) awaitCopy(ns, token string) {
	f.Helper()
	stored := f.copyIn(ns)
	f.awaitObject(stored, "has the token "+token, func() bool {
		return string(stored.Data["token"]) == token
	})
}

// guides.CopySecret works for an operator that has Roles in only some namespaces, as after
// "wherry add namespaces". Each step builds on the previous one.
func TestGuideCopiesInSomeNamespaces(t *testing.T) {
	f := newSiteFixture(t)
	red, green := namespace(t), namespace(t)
	taken := namespace(t) // here, somebody else's Secret has the copy's name
	unwatched := namespace(t)
	watched := []string{f.site.Namespace, red, green, taken}
	for _, ns := range watched {
		f.grantRBACOf(ns, "children.go", "copies.go")
	}
	original := &corev1.Secret{ObjectMeta: f.objectMeta("login")}
	original.StringData = map[string]string{"token": "first"}
	foreign := f.copyIn(taken)
	create(t, original, foreign)

	// A new project does not cache Secrets. The status tells its author to change that.
	f.requestCopiesIn(red, green)
	options := f.restrictedOptions(watched...)
	stop := f.startOperator(options, syncCopies)
	f.awaitCondition("Reconciling", "remove it from the client's DisableFor")
	stop()

	// With Secrets in the cache, the copy that is no longer wanted is pruned.
	f.requestCopiesIn(red)
	options.Client.Cache = nil
	stop = f.startOperator(options, syncCopies)
	f.awaitCondition("Ready", "Reconciled")
	f.require(f.exists(f.copyIn(red)), "the wanted copy exists")
	f.requireAbsent(f.copyIn(green))

	// A deleted copy comes back, and follows changes to the original.
	f.delete(f.copyIn(red))
	f.awaitCopy(red, "first")
	f.mergePatch(original, `{"stringData":{"token":"second"}}`)
	f.awaitCopy(red, "second")

	// An unwatched namespace is reported, and does not hold up the others.
	f.requestCopiesIn(unwatched, green)
	f.awaitCondition("Reconciling", "unknown namespace for the cache")
	f.awaitCopy(green, "second")
	f.awaitGone(f.copyIn(red))

	// The same goes for a name that is taken.
	f.requestCopiesIn(taken, green, red)
	f.awaitCondition("Stalled", "NameTaken")
	f.awaitCopy(red, "second")

	// Deleting the Site deletes its copies, but only in namespaces that are still watched.
	stop()
	delete(options.Cache.DefaultNamespaces, red)
	f.startOperator(options, syncCopies)
	f.delete(f.site)
	f.awaitGone(f.site)
	f.requireAbsent(f.copyIn(green))
	f.require(f.exists(original), "the original stays")
	f.require(f.exists(f.copyIn(red)), "the copy in a namespace that is no longer watched stays")
	f.expectUnchanged(foreign)
}
