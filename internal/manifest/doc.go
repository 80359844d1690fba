// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package manifest reads Kubernetes objects from files, for envtest and
// webhook/local. It accepts what kubectl accepts. What only controller-runtime's
// envtest accepts, such as an unknown field, is read too, and logged.
package manifest
