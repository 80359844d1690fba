// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/sharding"
	toolscache "k8s.io/client-go/tools/cache"

	"github.com/wherry-dev/wherry/client/apiutil"
	"github.com/wherry-dev/wherry/client/log"
)

// defaultSyncPeriod is the time between resyncs unless the options set another.
const defaultSyncPeriod = 10 * time.Hour

// scope is the configuration of one informer: which objects it caches, and how. It does not change.
type scope struct {
	namespace  string // AllNamespaces for all, or for kinds without namespaces
	label      labels.Selector
	field      fields.Selector
	shard      sharding.Selector // nil for all objects
	transform  toolscache.TransformFunc
	packed     *bool // nil if the cache decides
	share      bool  // reads return shared objects by default
	bookmarks  bool
	syncPeriod time.Duration
}

// settings are the options of a cache, looked up by kind.
type settings struct {
	defaults   Config
	namespaces map[string]Config
	selects    bool // NamespaceSelector is set
	byKind     map[schema.GroupVersionKind]map[apiutil.Form]ByObject
}

// newSettings groups the options by kind. It does not change opts.
func newSettings(opts *Options, scheme *runtime.Scheme) (*settings, error) {
	s := &settings{
		defaults: Config{
			LabelSelector: opts.DefaultLabelSelector, FieldSelector: opts.DefaultFieldSelector,
			Transform: opts.DefaultTransform, UnsafeDisableDeepCopy: opts.DefaultUnsafeDisableDeepCopy,
			Packed: opts.DefaultPacked, EnableWatchBookmarks: opts.DefaultEnableWatchBookmarks, SyncPeriod: opts.SyncPeriod,
		},
		namespaces: maps.Clone(opts.DefaultNamespaces), selects: opts.NamespaceSelector != nil,
		byKind: map[schema.GroupVersionKind]map[apiutil.Form]ByObject{},
	}
	for obj, by := range opts.ByObject {
		gvk, err := apiutil.GVKForObject(obj, scheme)
		if err != nil {
			return nil, fmt.Errorf("cache options by object: %w", err)
		}
		form := apiutil.FormOf(obj)
		if s.byKind[gvk] == nil {
			s.byKind[gvk] = map[apiutil.Form]ByObject{}
		}
		if _, twice := s.byKind[gvk][form]; twice {
			log.Log.WithName("cache").Info("A kind is in ByObject twice, and only one of the entries applies", "kind", gvk.String(), "advice", "merge them into one")
		}
		by.Namespaces = maps.Clone(by.Namespaces)
		s.byKind[gvk][form] = by
	}
	return s, nil
}

// byObject returns the settings for a kind in a form. If there are none, it returns those for another form of the kind.
func (s *settings) byObject(gvk schema.GroupVersionKind, form apiutil.Form) ByObject {
	forms := s.byKind[gvk]
	for _, f := range []apiutil.Form{form, apiutil.Typed, apiutil.Metadata, apiutil.Unstructured} {
		if by, ok := forms[f]; ok {
			return by
		}
	}
	return ByObject{}
}

// separatesMetadata reports whether the metadata of a kind has settings that the typed objects would not apply.
func (s *settings) separatesMetadata(gvk schema.GroupVersionKind) bool {
	_, own := s.byKind[gvk][apiutil.Metadata]
	_, typed := s.byKind[gvk][apiutil.Typed]
	return own && typed
}

// transforms reports whether objects of a kind may get a transform of the user's own, in any namespace.
func (s *settings) transforms(gvk schema.GroupVersionKind, form apiutil.Form, namespaced bool) bool {
	var selected []string
	if s.selects {
		selected = []string{"*"} // stands for those without settings of their own
	}
	return slices.ContainsFunc(s.scopes(gvk, form, namespaced, selected), func(sc scope) bool { return sc.hasOwnTransform() })
}

// check returns an error if Namespaces is set for a kind that is not namespaced. It ignores kinds that are not installed.
func (s *settings) check(mapper meta.RESTMapper) error {
	for gvk, forms := range s.byKind {
		for _, by := range forms {
			if len(by.Namespaces) == 0 {
				continue
			}
			namespaced, err := apiutil.IsGVKNamespaced(gvk, mapper)
			if meta.IsNoMatchError(err) {
				continue
			}
			if err != nil {
				return fmt.Errorf("cache options by object: %w", err)
			}
			if !namespaced {
				return fmt.Errorf("cache options by object: Namespaces is set for %s, which has no namespaces", gvk)
			}
		}
	}
	return nil
}

// scopes returns the scope of each informer of a kind, in a stable order.
func (s *settings) scopes(gvk schema.GroupVersionKind, form apiutil.Form, namespaced bool, selected []string) (out []scope) {
	by := s.byObject(gvk, form)
	ofKind := Config{
		LabelSelector: by.Label, FieldSelector: by.Field, Transform: by.Transform,
		UnsafeDisableDeepCopy: by.UnsafeDisableDeepCopy, Packed: by.Packed, EnableWatchBookmarks: by.EnableWatchBookmarks, SyncPeriod: by.SyncPeriod,
	}
	if everywhere := by.Namespaces != nil && len(by.Namespaces) == 0; everywhere || !namespaced {
		return []scope{newScope(AllNamespaces, ofKind, s.defaults)}
	}
	namespaces := by.Namespaces
	if namespaces == nil {
		namespaces = s.namespaces
	}
	if len(namespaces) == 0 && !s.selects {
		namespaces = map[string]Config{AllNamespaces: {}}
	}
	names := slices.AppendSeq(selected, maps.Keys(namespaces))
	slices.Sort(names)
	for _, ns := range slices.Compact(names) {
		sc := newScope(ns, by.Namespaces[ns], ofKind, s.namespaces[ns], s.defaults) // in the order that Options documents
		if ns == AllNamespaces {
			sc.excludeNamespaces(namespaces)
		}
		out = append(out, sc)
	}
	return out
}

// requestNamespace returns the only namespace that has objects of the scope, or AllNamespaces. Requests name it, because a role
// may allow no more.
func (sc *scope) requestNamespace() string {
	if only, ok := sc.field.RequiresExactMatch(namespaceField); ok && sc.namespace == AllNamespaces {
		return only
	}
	return sc.namespace
}

// excludeNamespaces excludes the namespaces that have an informer of their own.
func (sc *scope) excludeNamespaces(namespaces map[string]Config) {
	terms := []fields.Selector{sc.field}
	for _, ns := range slices.Sorted(maps.Keys(namespaces)) {
		if ns != AllNamespaces {
			terms = append(terms, fields.OneTermNotEqualSelector(namespaceField, ns))
		}
	}
	sc.field = fields.AndSelectors(terms...)
}

// newScope returns a scope with each setting from the first config that has it.
func newScope(ns string, from ...Config) scope {
	sc := scope{namespace: ns, label: labels.Everything(), field: fields.Everything(), bookmarks: true, syncPeriod: defaultSyncPeriod}
	for _, c := range slices.Backward(from) {
		if c.LabelSelector != nil {
			sc.label = c.LabelSelector
		}
		if c.FieldSelector != nil {
			sc.field = c.FieldSelector
		}
		if c.Transform != nil {
			sc.transform = c.Transform
		}
		if c.Packed != nil {
			sc.packed = c.Packed
		}
		if c.UnsafeDisableDeepCopy != nil {
			sc.share = *c.UnsafeDisableDeepCopy
		}
		if c.EnableWatchBookmarks != nil {
			sc.bookmarks = *c.EnableWatchBookmarks
		}
		if c.SyncPeriod != nil {
			sc.syncPeriod = *c.SyncPeriod
		}
	}
	if labels.MatchesNothing(sc.label) { // it has no text, so the server sends all objects
		sc.label = labels.Everything()
	}
	return sc
}
