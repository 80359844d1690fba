// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package patterns_test

import (
	"testing"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/examples/patterns"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

func awaitToken(t *testing.T, namespace, name, token string) {
	t.Helper()
	harness.Eventually(t, "the Secret "+name, func() error {
		secret := &corev1.Secret{ObjectMeta: named(namespace, name)}
		if err := read(t, secret); err != nil {
			return err
		}
		return want(string(secret.Data["token"]), token)
	})
}

func TestOnlySharedSecretsAreCached(t *testing.T) {
	t.Parallel()
	const label = "patterns.example.com/shared"
	from, team, other := newNamespace(t), newNamespace(t), newNamespace(t)
	original := &corev1.Secret{ObjectMeta: named(from, "registry"), StringData: map[string]string{"token": "first"}}
	original.Labels = map[string]string{label: "true"}
	own := &corev1.Secret{ObjectMeta: named(other, "registry"), StringData: map[string]string{"token": "own"}}
	create(t, original, own, &corev1.Secret{ObjectMeta: named(from, "private")})

	var cache client.Reader
	options := ctrl.Options{Scheme: scheme}
	patterns.CacheSharedSecrets(&options)
	run(t.Context(), t, options, nil, func(mgr ctrl.Manager) error {
		cache = mgr.GetCache()
		return (&patterns.SecretCopier{Client: mgr.GetClient(), From: from}).SetupWithManager(mgr)
	})
	awaitToken(t, team, "registry", "first")
	awaitToken(t, newNamespace(t), "registry", "first")
	var cached corev1.SecretList
	harness.Must(t, cache.List(t.Context(), &cached))
	for _, secret := range cached.Items {
		if secret.Name != "registry" || secret.Namespace == other {
			t.Errorf("%s/%s is cached", secret.Namespace, secret.Name)
		}
	}

	merge(t, original, `{"stringData":{"token":"second"}}`)
	awaitToken(t, team, "registry", "second")
	teamCopy := &corev1.Secret{ObjectMeta: named(team, "registry")}
	harness.Must(t, live.Delete(t.Context(), teamCopy))
	awaitToken(t, team, "registry", "second")
	merge(t, original, `{"metadata":{"labels":null}}`)
	harness.Within(t, harness.Timeout, "the copy is deleted", func() bool { return apierrors.IsNotFound(read(t, teamCopy)) })
	awaitToken(t, other, "registry", "own")
}
