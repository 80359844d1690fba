// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package patterns_test

import (
	"context"
	"crypto/rand"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/fields"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/examples/patterns"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

// The label of the Secrets that the SecretCopier copies. Clusters already have it, so it must not
// change.
const copyLabel = "patterns.example.com/shared"

// copierFixture is an operator that follows docs/patterns/many-secrets.md. It copies Secrets from one
// namespace to a second, and generates a password for an owner in the first.
type copierFixture struct {
	*testing.T
	from, team string
	owner      *corev1.ConfigMap
	cached     client.Client // the manager's client
}

// newCopierFixture creates the namespaces and the owner, but does not start the operator.
//
// TestOnlySharedSecretsAreCached looks at the labelled Secrets of all namespaces. So tests with
// this fixture are not parallel, and their Secrets are deleted afterwards.
func newCopierFixture(t *testing.T) *copierFixture {
	f := &copierFixture{T: t, from: createNamespace(t), team: createNamespace(t)}
	f.owner = &corev1.ConfigMap{ObjectMeta: objectMeta(f.from, "blog")}
	create(t, f.owner)

	t.Cleanup(func() {
		for _, namespace := range []string{f.from, f.team} {
			harness.Must(t, live.DeleteAllOf(context.Background(), &corev1.Secret{}, client.InNamespace(namespace)))
		}
	})
	return f
}

func (f *copierFixture) start() {
	options := optionsFor(f.from)
	options.Cache.DefaultNamespaces[f.team] = cache.Config{}
	patterns.CacheSharedSecrets(&options)
	patterns.CacheSecretMetadata(&options)
	// The namespaces of other tests get no copies.
	options.Cache.ByObject[&corev1.Namespace{}] = cache.ByObject{Field: fields.OneTermEqualSelector("metadata.name", f.team)}

	startManager(f.Context(), f.T, options, nil, func(mgr ctrl.Manager) error {
		f.cached = mgr.GetClient()
		return (&patterns.SecretCopier{Client: f.cached, From: f.from}).SetupWithManager(mgr)
	})
	f.copyAnotherSecret()
}

// applyPassword applies the generated Secret "password" with these labels, and returns the stored
// password.
func (f *copierFixture) applyPassword(c client.Client, labels map[string]string) string {
	f.Helper()
	secret := &corev1.Secret{ObjectMeta: objectMeta(f.from, "password"), Data: map[string][]byte{"token": []byte(rand.Text())}}
	secret.Labels = labels

	children := keep.Children{FieldOwner: "passwords", Kinds: []client.ObjectList{&corev1.SecretList{}}}
	harness.Must(f, children.Apply(f.Context(), c, f.owner, keep.With(secret, keep.Once, keep.Retain)))
	return string(secret.Data["token"])
}

// copyAnotherSecret shares a new Secret, and waits for its copy. By then, the copier has also seen
// every earlier Secret in the namespace. It applies them in the order of their names, and this one
// comes last.
func (f *copierFixture) copyAnotherSecret() {
	f.Helper()
	secret := &corev1.Secret{ObjectMeta: objectMeta(f.from, ""), StringData: map[string]string{"token": "public"}}
	secret.GenerateName = "registry-"
	secret.Labels = map[string]string{copyLabel: "true"}
	create(f.T, secret)
	awaitSecretToken(f.T, f.team, secret.Name, "public")
}

func (f *copierFixture) copyOfPassword() *corev1.Secret {
	return &corev1.Secret{ObjectMeta: objectMeta(f.team, "password")}
}

// A generated Secret with the labels of NotShared is cached, but never leaves its namespace.
func TestGeneratedPasswordIsCachedButNotCopied(t *testing.T) {
	f := newCopierFixture(t)
	f.start()

	password := f.applyPassword(f.cached, patterns.NotShared())
	f.copyAnotherSecret()

	expectNotFound(t, "the copy of the password", reload(t, f.copyOfPassword()))
	var cached corev1.Secret
	harness.Must(t, f.cached.Get(t.Context(), client.ObjectKey{Namespace: f.from, Name: "password"}, &cached))
	expect.Equal(t, "cached password", string(cached.Data["token"]), password)
	expect.Equal(t, "password after another apply", f.applyPassword(f.cached, patterns.NotShared()), password)
}

// Once never changes the labels of a stored Secret, so the guide says to label it before the
// upgrade. The Secret then keeps its password.
func TestOlderPasswordIsLabelledByHand(t *testing.T) {
	f := newCopierFixture(t)
	password := f.applyPassword(live, nil)

	stored := &corev1.Secret{ObjectMeta: objectMeta(f.from, "password")}
	mergePatch(t, stored, `{"metadata":{"labels":{"`+copyLabel+`":"false"}}}`)
	f.start()

	expect.Equal(t, "password after the upgrade", f.applyPassword(f.cached, patterns.NotShared()), password)
	expectNotFound(t, "the copy of the password", reload(t, f.copyOfPassword()))
}

// A password that was given the label for copying stays cached and keeps its value. Its copies are
// deleted when somebody changes the label by hand.
func TestCopiedPasswordCanBeWithdrawn(t *testing.T) {
	f := newCopierFixture(t)
	password := f.applyPassword(live, map[string]string{copyLabel: "true"})
	f.start()
	awaitSecretToken(t, f.team, "password", password)
	expect.Equal(t, "password after the upgrade", f.applyPassword(f.cached, patterns.NotShared()), password)

	stored := &corev1.Secret{ObjectMeta: objectMeta(f.from, "password")}
	mergePatch(t, stored, `{"metadata":{"labels":{"`+copyLabel+`":"false"}}}`)

	awaitGone(t, live, f.copyOfPassword())
	expect.Equal(t, "password after the change", f.applyPassword(f.cached, patterns.NotShared()), password)
}
