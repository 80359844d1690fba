// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package certs provisions a webhook server's certificate without cert-manager. It stores the
// certificate in a Secret, serves it from memory in every replica, and injects its CA into the
// webhook configurations and CRDs that call the server. It relies on neither caches nor leader
// election.
//
// The operator's role must grant get, create and update on the Secret, and get and patch on those
// webhook configurations and CRDs. If it also grants watch on the configurations and CRDs, a
// removed CA is restored immediately rather than within ten seconds.
//
// Be aware that permission to patch a mutating webhook configuration is nearly equivalent to
// administrator access, because its holder can add a webhook that modifies any object. An operator
// that uses cert-manager does not need this permission.
//
// # A CA that somebody has removed
//
// If something, such as a GitOps tool, removes the CA from a caBundle, webhook calls fail until it
// is restored, which normally happens quickly. However, if the operator's role does not let it read
// or patch the object, the CA stays missing and the calls keep failing. In that case the replicas
// log the error and keep retrying, but still report themselves as ready.
//
// # A renewal that fails
//
// Until the renewal succeeds, the replicas keep serving the old certificate for as long as it is
// valid, even across restarts.
//
// # An object that does not exist yet
//
// A missing webhook configuration or CRD does not prevent a replica from becoming ready. The
// replica starts without it and injects the CA once the object is created.
//
// Until then, it logs "A target for the webhook CA bundle does not exist yet". This is harmless if
// the operator has only validators, which do not need the missing MutatingWebhookConfiguration.
//
// # A webhook that checks Secrets
//
// Exempt the certificate's Secret from such a webhook. Otherwise, the first replica cannot create
// that Secret, because the API server would have to call a webhook that has no certificate yet.
package certs
