// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package fake

import (
	"sync"

	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"

	"github.com/wherry-dev/wherry/client/apiutil"
)

// kind contains what is known about a kind. It does not change after it is created.
type kind struct {
	gvk     schema.GroupVersionKind
	gvr     schema.GroupVersionResource
	traits  traits
	typed   bool           // objects are stored as the scheme's Go type, otherwise as unstructured
	scoped  bool           // the scope is known
	missing error          // the mapper's error, if the kind is not built in
	model   runtime.Object // its Go type describes strategic merge patches; nil if the kind has none
}

func (k *kind) has(t traits) bool { return k.traits&t == t }

func (k *kind) resource() schema.GroupResource { return k.gvr.GroupResource() }

// namespaced reports whether the kind is known to be namespaced.
func (k *kind) namespaced() bool { return k.scoped && !k.has(clusterScoped) }

// key returns the key under which an object is stored. For cluster-scoped kinds, it ignores the namespace, like
// a request to the server.
func (k *kind) key(namespace, name string) types.NamespacedName {
	return types.NamespacedName{Namespace: k.namespace(namespace), Name: name}
}

func (k *kind) namespace(namespace string) string {
	if k.has(clusterScoped) {
		return ""
	}
	return namespace
}

// kinds creates and caches kinds.
type kinds struct {
	scheme *runtime.Scheme
	mapper meta.RESTMapper
	status map[schema.GroupKind]bool // from WithStatusSubresource
	known  sync.Map                  // schema.GroupVersionKind → *kind
}

// kindFor returns the kind for a GroupVersionKind.
func (s *kinds) kindFor(gvk schema.GroupVersionKind) *kind {
	if k, ok := s.known.Load(gvk); ok {
		return k.(*kind)
	}
	k := &kind{gvk: gvk, traits: traitsOf(gvk.GroupKind())}
	k.scoped = isBuiltin(gvk.Group)
	if model, err := s.scheme.New(gvk); err == nil {
		k.model, k.typed = model, apiutil.FormOf(model) == apiutil.Typed
	}
	k.gvr, _ = meta.UnsafeGuessKindToResource(gvk)
	m, err := s.mapper.RESTMapping(gvk.GroupKind(), gvk.Version)
	if err != nil && !k.scoped {
		k.missing = err
	}
	if err == nil {
		k.gvr, k.scoped = m.Resource, true
		k.traits &^= clusterScoped
		if m.Scope.Name() == meta.RESTScopeNameRoot {
			k.traits |= clusterScoped
		}
	}
	if s.status[gvk.GroupKind()] {
		k.traits |= hasStatus
	}
	kept, _ := s.known.LoadOrStore(gvk, k)
	return kept.(*kind)
}
