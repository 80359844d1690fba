// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package extension

import "k8s.io/apimachinery/pkg/runtime/schema"

// ScopeKnower is implemented by the fake client, which knows which built-in kinds are
// cluster-scoped even though its RESTMapper does not.
type ScopeKnower interface {
	// DropsNamespace reports whether the namespace is cleared when an object of this kind is stored.
	DropsNamespace(kind schema.GroupVersionKind) bool
}
