// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package operatortest

import (
	"slices"
	"sync"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/test/operatortest/internal/written"
)

// creations records the objects that a test has created. The server does not tell in which version
// that happened, nor in which order, because its timestamps have whole seconds.
type creations struct {
	mu   sync.Mutex
	keys []written.Key // oldest first
}

func (c *creations) add(key written.Key) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.keys = append(slices.DeleteFunc(c.keys, sameObjectAs(key)), key)
}

func (c *creations) all() []written.Key {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Clone(c.keys)
}

// keysOf returns the keys of objects, in the order and the versions in which the test has created
// them. Objects that have not been recorded come first.
func (c *creations) keysOf(objects []unstructured.Unstructured) []written.Key {
	c.mu.Lock()
	defer c.mu.Unlock()

	var keys []written.Key
	for _, object := range objects {
		key := written.Key{GroupVersionKind: object.GroupVersionKind(), NamespacedName: client.ObjectKeyFromObject(&object)}
		if i := slices.IndexFunc(c.keys, sameObjectAs(key)); i >= 0 {
			key = c.keys[i]
		}
		keys = append(keys, key)
	}
	slices.SortStableFunc(keys, func(a, b written.Key) int { return slices.Index(c.keys, a) - slices.Index(c.keys, b) })
	return keys
}

func sameObjectAs(key written.Key) func(written.Key) bool {
	return func(other written.Key) bool {
		return other.GroupKind() == key.GroupKind() && other.NamespacedName == key.NamespacedName
	}
}
