// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package manifest reads Kubernetes objects from files, for envtest and webhook/local. It accepts
// what kubectl accepts. Input that only controller-runtime's envtest tolerates, such as an unknown
// field, is accepted with a warning.
package manifest
