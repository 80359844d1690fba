// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package fake

import (
	"cmp"
	"slices"
	"strconv"

	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"

	"github.com/wherry-dev/wherry/client"
)

const (
	// firstVersion is the resourceVersion of created objects, preloadedVersion that of objects given to the builder. They are
	// the same as in controller-runtime, because existing tests check them.
	firstVersion     = 1
	preloadedVersion = 999
)

// record is a stored object. Writes replace records. Only applyPending changes one, so its fields are read with the engine's lock held.
type record struct {
	obj     client.Object
	pending []pendingWrite
	// declared is the kind in the TypeMeta of an object in a tracker. For typed objects it is usually empty.
	declared schema.GroupVersionKind
	// preloaded is set for an object that was given to the builder.
	preloaded bool
}

// storage stores the records of all kinds. The caller must hold the engine's lock.
type storage interface {
	// get returns nil without an error if the object does not exist.
	get(k *kind, key types.NamespacedName) (*record, error)
	// put stores r. old is the record it replaces, or nil.
	put(k *kind, key types.NamespacedName, r, old *record) error
	remove(k *kind, key types.NamespacedName, last client.Object) error
	// all returns the records in one or all namespaces, sorted by namespace and name.
	all(k *kind, namespace string) ([]*record, error)
}

// memoryStorage stores records in maps.
type memoryStorage map[schema.GroupVersionResource]table

// table contains the records of one resource.
type table map[types.NamespacedName]*record

func (m memoryStorage) get(k *kind, key types.NamespacedName) (*record, error) {
	return m[k.gvr][key], nil
}

func (m memoryStorage) put(k *kind, key types.NamespacedName, r, _ *record) error {
	if m[k.gvr] == nil {
		m[k.gvr] = table{}
	}
	m[k.gvr][key] = r
	return nil
}

func (m memoryStorage) remove(k *kind, key types.NamespacedName, _ client.Object) error {
	delete(m[k.gvr], key)
	return nil
}

func (m memoryStorage) all(k *kind, namespace string) ([]*record, error) {
	var found []*record
	for key, r := range m[k.gvr] {
		if namespace == "" || key.Namespace == namespace {
			found = append(found, r)
		}
	}
	slices.SortFunc(found, compareRecords)
	return found, nil
}

func compareRecords(a, b *record) int {
	return compareKeys(client.ObjectKeyFromObject(a.obj), client.ObjectKeyFromObject(b.obj))
}

func compareKeys(a, b types.NamespacedName) int {
	return cmp.Or(cmp.Compare(a.Namespace, b.Namespace), cmp.Compare(a.Name, b.Name))
}

// kindAndKey identifies a record.
type kindAndKey struct {
	gvk schema.GroupVersionKind
	key types.NamespacedName
}

// anyIn reports whether a namespace contains objects.
func (m memoryStorage) anyIn(namespace string) bool {
	for _, t := range m {
		for key := range t {
			if key.Namespace == namespace {
				return true
			}
		}
	}
	return false
}

// eachIn calls do for each object in a namespace. do may remove the object.
func (m memoryStorage) eachIn(namespace string, do func(kindAndKey, *record) error) error {
	for _, t := range m {
		for key, r := range t {
			if key.Namespace != namespace {
				continue
			}
			if err := do(kindAndKey{r.obj.GetObjectKind().GroupVersionKind(), key}, r); err != nil {
				return err
			}
		}
	}
	return nil
}

// versions assigns resourceVersions, with one counter per object or a global one.
type versions struct {
	global  bool
	current uint64
}

// next returns the resourceVersion for a write. old is the object it replaces, or nil.
func (v *versions) next(old client.Object) string {
	if v.global {
		v.current++
		return strconv.FormatUint(v.current, 10)
	}
	if old == nil {
		return strconv.Itoa(firstVersion)
	}
	n, err := strconv.ParseUint(old.GetResourceVersion(), 10, 64)
	if err != nil {
		n = preloadedVersion // the test set a resourceVersion that is not a number
	}
	return strconv.FormatUint(n+1, 10)
}

// preloaded returns the resourceVersion of an object given to the builder. own is the version it already has.
func (v *versions) preloaded(own string) string {
	if v.global {
		if n, err := strconv.ParseUint(own, 10, 64); err == nil {
			v.current = max(v.current, n)
			return own
		}
		return v.next(nil)
	}
	return cmp.Or(own, strconv.Itoa(preloadedVersion))
}
