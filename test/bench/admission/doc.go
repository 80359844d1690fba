// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package admission tests that the mutating webhooks of Wherry and controller-runtime make the same objects. Seeds decide the
// objects and the edits, and the patches are applied with the API server's library.
package admission
