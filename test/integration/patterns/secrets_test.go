// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package patterns_test

import (
	"testing"

	corev1 "k8s.io/api/core/v1"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/examples/patterns"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

// awaitSecretToken waits until a Secret exists, and has this value under the key "token".
func awaitSecretToken(t *testing.T, namespace, name, token string) {
	t.Helper()
	harness.Eventually(t, "the Secret "+name, func() error {
		secret := &corev1.Secret{ObjectMeta: objectMeta(namespace, name)}
		if err := reload(t, secret); err != nil {
			return err
		}
		return checkEqual(string(secret.Data["token"]), token)
	})
}

// SecretCopier copies the Secrets with a label from one namespace to all others. It does so without
// caching any other Secret, and without overwriting one that has the same name.
func TestOnlySharedSecretsAreCached(t *testing.T) {
	t.Parallel()
	const label = "patterns.example.com/shared"
	from, team, other := createNamespace(t), createNamespace(t), createNamespace(t)
	original := &corev1.Secret{
		ObjectMeta: objectMeta(from, "registry"),
		StringData: map[string]string{"token": "first"},
	}
	original.Labels = map[string]string{label: "true"}
	namesake := &corev1.Secret{
		ObjectMeta: objectMeta(other, "registry"),
		StringData: map[string]string{"token": "own"},
	}
	unlabelled := &corev1.Secret{ObjectMeta: objectMeta(from, "private")}
	create(t, original, namesake, unlabelled)

	var cache client.Reader
	options := ctrl.Options{Scheme: scheme}
	patterns.CacheSharedSecrets(&options)
	startManager(t.Context(), t, options, nil, func(mgr ctrl.Manager) error {
		cache = mgr.GetCache()
		return (&patterns.SecretCopier{Client: mgr.GetClient(), From: from}).SetupWithManager(mgr)
	})

	// Both existing and new namespaces get a copy.
	awaitSecretToken(t, team, "registry", "first")
	awaitSecretToken(t, createNamespace(t), "registry", "first")

	var cached corev1.SecretList
	harness.Must(t, cache.List(t.Context(), &cached))
	for _, secret := range cached.Items {
		isOriginalOrCopy := secret.Name == original.Name && secret.Namespace != namesake.Namespace
		if !isOriginalOrCopy {
			t.Errorf("%s/%s is cached, although it is not shared", secret.Namespace, secret.Name)
		}
	}

	// A copy follows its original, and comes back if it is deleted.
	mergePatch(t, original, `{"stringData":{"token":"second"}}`)
	awaitSecretToken(t, team, "registry", "second")
	teamCopy := &corev1.Secret{ObjectMeta: objectMeta(team, "registry")}
	harness.Must(t, live.Delete(t.Context(), teamCopy))
	awaitSecretToken(t, team, "registry", "second")

	// Removing the label deletes the copies, but not the namesake.
	mergePatch(t, original, `{"metadata":{"labels":null}}`)
	awaitGone(t, live, teamCopy)
	awaitSecretToken(t, other, "registry", "own")
}
