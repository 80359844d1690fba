// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package listwatch

import (
	"reflect"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/selection"
	"k8s.io/apimachinery/pkg/sharding"
	toolscache "k8s.io/client-go/tools/cache"

	"github.com/wherry-dev/wherry/cache/internal/store"
)

// Scope is the configuration of one informer: which objects it caches, and how.
type Scope struct {
	Namespace  string // empty for all, and for kinds without namespaces
	Label      labels.Selector
	Field      fields.Selector
	Shard      sharding.Selector // nil for all objects
	Transform  toolscache.TransformFunc
	Packed     *bool // nil if the cache decides
	Share      bool  // reads return shared objects by default
	Bookmarks  bool
	SyncPeriod time.Duration
}

// RequestNamespace returns the only namespace that has objects of the scope, or "". Requests name it, because a role
// may allow no more.
func (sc *Scope) RequestNamespace() string {
	if only, ok := sc.Field.RequiresExactMatch(store.NamespaceField); ok && sc.Namespace == metav1.NamespaceAll {
		return only
	}
	return sc.Namespace
}

// HasOwnTransform reports whether stored objects may differ from the server's in more than their managedFields.
func (sc *Scope) HasOwnTransform() bool {
	return sc.Transform != nil && !stripsManagedFields(sc.Transform)
}

// StripManagedFields is the transform of cache.TransformStripManagedFields.
func StripManagedFields(in any) (any, error) {
	if m, err := meta.Accessor(in); err == nil && m.GetManagedFields() != nil {
		m.SetManagedFields(nil)
	}
	return in, nil
}

// stripsManagedFields reports whether a transform is the one of TransformStripManagedFields, for which packed objects need
// not be decoded.
func stripsManagedFields(transform toolscache.TransformFunc) bool {
	return reflect.ValueOf(transform).Pointer() == reflect.ValueOf(StripManagedFields).Pointer()
}

// InShard reports whether a shard, nil for all objects, contains obj.
func InShard(shard sharding.Selector, obj runtime.Object) bool {
	if shard == nil {
		return true
	}
	in, err := shard.Matches(obj)
	return in && err == nil
}

// Visibility says whether the selectors of an informer let an object into its store.
type Visibility int

const (
	Undecided Visibility = iota // only the server can tell
	Selected
	Hidden
)

// Visibility applies the scope's selectors to an object. Fields outside the metadata count only if the object is in the
// informer's API version.
func (sc *Scope) Visibility(obj metav1.Object, sameVersion bool) Visibility {
	if !sc.Label.Matches(labels.Set(obj.GetLabels())) {
		return Hidden
	}
	if sc.Shard != nil && !InShard(sc.Shard, &metav1.PartialObjectMetadata{ObjectMeta: metav1.ObjectMeta{Namespace: obj.GetNamespace(), UID: obj.GetUID()}}) {
		return Hidden
	}
	result := Selected
	for _, t := range sc.Field.Requirements() {
		value, known := fieldOf(obj, t.Field, sameVersion)
		if !known {
			result = Undecided
		} else if (value == t.Value) == (t.Operator == selection.NotEquals) {
			return Hidden
		}
	}
	return result
}

// fieldOf returns the value that a field selector sees, if the object has a string at that path. A field that is absent
// proves nothing: some kinds select by names that are no paths.
func fieldOf(obj metav1.Object, field string, sameVersion bool) (value string, known bool) {
	switch {
	case field == metav1.ObjectNameField:
		return obj.GetName(), true
	case field == store.NamespaceField:
		return obj.GetNamespace(), true
	case !sameVersion:
		return "", false
	}
	content, err := runtime.DefaultUnstructuredConverter.ToUnstructured(obj)
	if err != nil {
		return "", false
	}
	value, known, err = unstructured.NestedString(content, strings.Split(field, ".")...)
	return value, known && err == nil
}
