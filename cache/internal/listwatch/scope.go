// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package listwatch

import (
	"fmt"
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
	"github.com/wherry-dev/wherry/internal/convert"
)

// Scope is the configuration of one informer: which objects it caches, and how.
type Scope struct {
	Namespace  string // empty for all namespaces, and for cluster-scoped kinds
	Label      labels.Selector
	Field      fields.Selector
	Shard      sharding.Selector // nil for all objects
	Transform  toolscache.TransformFunc
	Packed     *bool // whether to store objects encoded; nil lets the cache decide
	Share      bool  // by default, reads return shared objects instead of deep copies
	Bookmarks  bool  // watches request bookmarks
	SyncPeriod time.Duration
}

// RequestNamespace returns the single namespace to which Namespace or the field selector limits the
// scope, or "" if there is none. Requests are sent to that namespace, because RBAC may forbid
// cluster-wide ones.
func (sc *Scope) RequestNamespace() string {
	if namespace, ok := sc.Field.RequiresExactMatch(store.NamespaceField); ok && sc.Namespace == metav1.NamespaceAll {
		return namespace
	}
	return sc.Namespace
}

// HasSameSelectors reports whether both scopes have the same label, field and shard selectors.
// Selectors can be compared only by their text.
func (sc *Scope) HasSameSelectors(other *Scope) bool {
	return fmt.Sprint(sc.Label, sc.Field, sc.Shard) == fmt.Sprint(other.Label, other.Field, other.Shard)
}

// HasOwnTransform reports whether the scope has a transform other than StripManagedFields. Stored
// objects may then differ from the server's in more than their managedFields.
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

// stripsManagedFields reports whether transform is StripManagedFields, which can be applied to
// packed objects without decoding them.
func stripsManagedFields(transform toolscache.TransformFunc) bool {
	return reflect.ValueOf(transform).Pointer() == reflect.ValueOf(StripManagedFields).Pointer()
}

// InShard reports whether obj belongs to shard. A nil shard contains all objects.
func InShard(shard sharding.Selector, obj runtime.Object) bool {
	if shard == nil {
		return true
	}
	matches, err := shard.Matches(obj)
	return matches && err == nil
}

// Visibility describes whether an informer's selectors let an object into its store.
type Visibility int

const (
	Undecided Visibility = iota // only the server can tell
	Selected                    // the object matches all selectors
	Hidden                      // at least one selector excludes the object
)

// Visibility predicts whether the informer's watch will put obj into the store, by evaluating the
// scope's selectors locally. sameVersion says whether obj is in the informer's API version. If it
// is not, its fields may differ, so a field selector can be evaluated only for the name and
// namespace.
func (sc *Scope) Visibility(obj metav1.Object, sameVersion bool) Visibility {
	if !sc.Label.Matches(labels.Set(obj.GetLabels())) {
		return Hidden
	}
	if sc.Shard != nil && !InShard(sc.Shard, &metav1.PartialObjectMetadata{
		ObjectMeta: metav1.ObjectMeta{Namespace: obj.GetNamespace(), UID: obj.GetUID()},
	}) {
		return Hidden
	}

	result := Selected
	for _, term := range sc.Field.Requirements() {
		value, known := fieldOf(obj, term.Field, sameVersion)
		if !known {
			result = Undecided
		} else if (value == term.Value) == (term.Operator == selection.NotEquals) {
			return Hidden // the values are equal for "!=", or differ for "="
		}
	}
	return result
}

// fieldOf returns the value of obj that a selector on field would compare. known is false unless
// obj has a string at that path. A missing field does not count as empty, because some kinds have
// selectable fields whose names are not paths in the object.
func fieldOf(obj metav1.Object, field string, sameVersion bool) (value string, known bool) {
	switch {
	case field == metav1.ObjectNameField:
		return obj.GetName(), true
	case field == store.NamespaceField:
		return obj.GetNamespace(), true
	case !sameVersion:
		return "", false
	}

	content, err := convert.ToUnstructured(obj)
	if err != nil {
		return "", false
	}
	value, known, err = unstructured.NestedString(content, strings.Split(field, ".")...)
	return value, known && err == nil
}
