// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package certs gives a webhook server its certificate without cert-manager. The certificate is
// stored in a Secret, and all replicas serve it from memory. Its CA is written into the webhook
// configurations and CRDs that call the server. The package needs neither caches nor leader
// election.
//
// The operator needs the RBAC verbs get, create and update on the Secret, and get and patch on
// those webhook configurations and CRDs. If it may also watch them, it restores a removed CA at
// once instead of within ten seconds.
//
// Permission to patch a mutating webhook configuration is nearly as powerful as being an
// administrator, because it allows adding a webhook that changes any object. With cert-manager, an
// operator does not need that permission.
//
// # A CA that somebody has removed
//
// Webhook calls fail when the CA is removed from caBundle, as a GitOps tool may do. Normally, the
// failures are brief. If the role does not allow the operator to read or patch the object, the CA
// stays missing, and the calls keep failing. The replicas then log the error and keep trying, but
// they still report that they are ready.
//
// # A renewal that fails
//
// Until the renewal succeeds, the replicas keep serving the old certificate for as long as it is
// valid. They do so even after a restart.
//
// # An object that does not exist yet
//
// A webhook configuration or CRD that does not exist yet does not keep a replica from becoming
// ready. The replica starts without that object, and adds the CA when the object is created.
package certs
