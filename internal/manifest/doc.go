// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package manifest reads Kubernetes objects from files, for envtest and webhook/local. It accepts
// the input that kubectl accepts. It also accepts input that only controller-runtime's envtest
// tolerates, such as an unknown field, but logs a warning.
package manifest
