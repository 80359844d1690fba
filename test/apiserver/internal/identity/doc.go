// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package identity contains the credentials of an API server: a certificate authority, the key that signs service account tokens,
// and the administrator's token. Each data folder has its own in a file, so that a kubeconfig stays valid after a restart. A server
// without a data folder has new ones each time.
//
// All keys are ECDSA P-256, because creating an RSA key can take half a second.
package identity
