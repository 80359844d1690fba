// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cleanup_test

import (
	"context"
	"fmt"
	"slices"
	"testing"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/util/validation"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/controller/keep/internal/keeptest"
	"github.com/wherry-dev/wherry/internal/expect"
)

// secretUserFixture tests FinalizerUsing with the Site "blog", whose clean-up needs a Secret.
type secretUserFixture struct {
	client.WithWatch
	t        *testing.T
	site     *keeptest.Site
	cleanUps []string // what each clean-up has recorded, usually the token of its Secret
}

// newSecretUserFixture stores the Site and the Secrets "a" and "b" in a fake client.
func newSecretUserFixture(t *testing.T) *secretUserFixture {
	c, site := keeptest.NewSite()
	keeptest.Must(t, c.Create(t.Context(), secretWithToken("a")))
	keeptest.Must(t, c.Create(t.Context(), secretWithToken("b")))
	return &secretUserFixture{WithWatch: c, t: t, site: site}
}

// secretWithToken returns a Secret whose token equals its name.
func secretWithToken(name string) *corev1.Secret {
	return &corev1.Secret{ObjectMeta: keeptest.Named(name), Data: map[string][]byte{"token": []byte(name)}}
}

// reconcileUsing reloads the fixture's Site, and calls FinalizerUsing with the named Secret.
func (f *secretUserFixture) reconcileUsing(secretName string) error {
	return f.reconcileSiteUsing(f.t.Context(), f, f.site, secretName)
}

// reconcileSiteUsing is reconcileUsing for any context, client and Site.
func (f *secretUserFixture) reconcileSiteUsing(ctx context.Context, c client.Client, site *keeptest.Site, secretName string) error {
	if err := f.Get(ctx, client.ObjectKeyFromObject(site), site); err != nil {
		return client.IgnoreNotFound(err)
	}
	secret := keeptest.SecretNamed(secretName)

	done, err := keep.FinalizerUsing(ctx, c, site, "example.com/dns", secret, func() error {
		f.cleanUps = append(f.cleanUps, string(secret.Data["token"]))
		return nil
	})

	wantDone := err != nil || site.DeletionTimestamp != nil
	expect.Equal(f.t, fmt.Sprintf("done with the error %v", err), done, wantDone)
	return err
}

// wantFinalizersOn checks which Secrets have finalizers, and that those are valid. List a Secret
// once for each of its finalizers.
func (f *secretUserFixture) wantFinalizersOn(want ...string) {
	f.t.Helper()
	var secrets corev1.SecretList
	keeptest.Must(f.t, f.List(f.t.Context(), &secrets))
	var got []string
	for _, secret := range secrets.Items {
		for _, finalizer := range secret.Finalizers {
			got = append(got, secret.Name)
			expect.Equal(f.t, "problems with "+finalizer, validation.IsQualifiedName(finalizer), nil)
		}
	}
	expect.Equal(f.t, "Secrets with finalizers", got, want)
}

// wantDeletionFinished checks that the Site is gone, and has left no finalizer on a Secret.
func (f *secretUserFixture) wantDeletionFinished() {
	f.t.Helper()
	f.wantFinalizersOn()
	err := f.Get(f.t.Context(), client.ObjectKeyFromObject(f.site), &keeptest.Site{})
	if !apierrors.IsNotFound(err) {
		f.t.Errorf("get the Site: got error %v, want NotFound", err)
	}
}

// wantCleanUpsWith checks f.cleanUps. It ignores repeats, because a clean-up may run several times.
func (f *secretUserFixture) wantCleanUpsWith(want ...string) {
	f.t.Helper()
	expect.Equal(f.t, "clean-ups", slices.Compact(f.cleanUps), want)
}
