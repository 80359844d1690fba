// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/go-logr/logr"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/wherry-dev/wherry/cache/internal/listwatch"
	"github.com/wherry-dev/wherry/cache/internal/store"
	"github.com/wherry-dev/wherry/client/apiutil"
)

// defaultSyncPeriod is the time between resyncs unless the options set another.
const defaultSyncPeriod = 10 * time.Hour

// settings are the options of a cache, looked up by kind.
type settings struct {
	defaults   Config
	namespaces map[string]Config
	selects    bool // NamespaceSelector is set
	byKind     map[schema.GroupVersionKind]map[apiutil.Form]ByObject
}

// newSettings groups the options by kind. It does not change opts.
func newSettings(opts *Options, scheme *runtime.Scheme, log logr.Logger) (*settings, error) {
	s := &settings{
		defaults: Config{
			LabelSelector: opts.DefaultLabelSelector, FieldSelector: opts.DefaultFieldSelector,
			Transform: opts.DefaultTransform, UnsafeDisableDeepCopy: opts.DefaultUnsafeDisableDeepCopy,
			Packed: opts.DefaultPacked, EnableWatchBookmarks: opts.DefaultEnableWatchBookmarks, SyncPeriod: opts.SyncPeriod,
		},
		namespaces: maps.Clone(opts.DefaultNamespaces), selects: opts.NamespaceSelector != nil,
		byKind: map[schema.GroupVersionKind]map[apiutil.Form]ByObject{},
	}
	logInvalidNamespaces(opts.DefaultNamespaces, "DefaultNamespaces", log)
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
			log.Info("A kind is in ByObject twice, and only one of the entries applies", "kind", gvk.String(), "advice", "merge them into one")
		}
		logOverrides(gvk, by, opts.DefaultNamespaces, log)
		logInvalidNamespaces(by.Namespaces, "ByObject.Namespaces", log.WithValues("kind", gvk.String()))
		by.Namespaces = maps.Clone(by.Namespaces)
		s.byKind[gvk][form] = by
	}
	return s, nil
}

// logOverrides names the one case in which controller-runtime gives the options another order than both libraries document.
func logOverrides(gvk schema.GroupVersionKind, by ByObject, namespaces map[string]Config, log logr.Logger) {
	for namespace, c := range namespaces {
		both := []bool{by.Label != nil && c.LabelSelector != nil, by.Field != nil && c.FieldSelector != nil, by.Transform != nil && c.Transform != nil}
		if by.Namespaces == nil && slices.Contains(both, true) {
			log.Info("ByObject overrides a setting of DefaultNamespaces; in controller-runtime it is the other way round",
				"kind", gvk.String(), "namespace", namespace, "advice", "give the setting that you want in ByObject.Namespaces")
		}
	}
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
	return slices.ContainsFunc(s.scopes(kindKey{gvk: gvk, form: form}, namespaced, selected), func(sc listwatch.Scope) bool { return sc.HasOwnTransform() })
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
func (s *settings) scopes(key kindKey, namespaced bool, selected []string) (out []listwatch.Scope) {
	by := s.byObject(key.gvk, key.form)
	var fixed Config
	if key.forLiveReads {
		fixed = forLiveReads
	}
	ofKind := Config{
		LabelSelector: by.Label, FieldSelector: by.Field, Transform: by.Transform,
		UnsafeDisableDeepCopy: by.UnsafeDisableDeepCopy, Packed: by.Packed, EnableWatchBookmarks: by.EnableWatchBookmarks, SyncPeriod: by.SyncPeriod,
	}
	if everywhere := by.Namespaces != nil && len(by.Namespaces) == 0; everywhere || !namespaced {
		return []listwatch.Scope{newScope(AllNamespaces, fixed, ofKind, s.defaults)}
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
		sc := newScope(ns, fixed, by.Namespaces[ns], ofKind, s.namespaces[ns], s.defaults) // in the order that Options documents
		if ns == AllNamespaces {
			excludeNamespaces(&sc, namespaces)
		}
		out = append(out, sc)
	}
	return out
}

// excludeNamespaces excludes the namespaces that have an informer of their own.
func excludeNamespaces(sc *listwatch.Scope, namespaces map[string]Config) {
	terms := []fields.Selector{sc.Field}
	for _, ns := range slices.Sorted(maps.Keys(namespaces)) {
		if ns != AllNamespaces {
			terms = append(terms, fields.OneTermNotEqualSelector(store.NamespaceField, ns))
		}
	}
	sc.Field = fields.AndSelectors(terms...)
}

// newScope returns a scope with each setting from the first config that has it.
func newScope(ns string, from ...Config) listwatch.Scope {
	sc := listwatch.Scope{Namespace: ns, Label: labels.Everything(), Field: fields.Everything(), Bookmarks: true, SyncPeriod: defaultSyncPeriod}
	for _, c := range slices.Backward(from) {
		if c.LabelSelector != nil {
			sc.Label = c.LabelSelector
		}
		if c.FieldSelector != nil {
			sc.Field = c.FieldSelector
		}
		if c.Transform != nil {
			sc.Transform = c.Transform
		}
		if c.Packed != nil {
			sc.Packed = c.Packed
		}
		if c.UnsafeDisableDeepCopy != nil {
			sc.Share = *c.UnsafeDisableDeepCopy
		}
		if c.EnableWatchBookmarks != nil {
			sc.Bookmarks = *c.EnableWatchBookmarks
		}
		if c.SyncPeriod != nil {
			sc.SyncPeriod = *c.SyncPeriod
		}
	}
	if labels.MatchesNothing(sc.Label) { // it has no text, so the server sends all objects
		sc.Label = labels.Everything()
	}
	return sc
}
