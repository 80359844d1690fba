// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package store

import (
	"encoding/base64"
	"fmt"
	"slices"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/selection"
	toolscache "k8s.io/client-go/tools/cache"

	"github.com/wherry-dev/wherry/cache/internal/ownwrites"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/apiutil"
)

// Query is a List call, as a store answers it. The zero value selects all objects.
type Query struct {
	form      apiutil.Form
	namespace string          // empty for all, and for kinds that are not namespaced
	labels    labels.Selector // nil for everything
	fields    []fieldTerm
	nothing   bool   // the field selector matches no object
	after     string // select only keys greater than this one
	limit     int    // 0 means no limit

	skipUnreadable bool
}

// NamespaceField and metav1.ObjectNameField are the fields that can be selected without an index.
const NamespaceField = "metadata.namespace"

// fieldTerm is one requirement of a field selector.
type fieldTerm struct {
	field, value string
	not          bool
	indexed      bool // by an index of the user's
}

// Item is a stored object that a query has found.
type Item struct {
	Key    string
	Object any
	// Share is for the reader: it says that the caller gets the object itself instead of a copy.
	Share bool
}

// NoIndexError is the error of a query by a field that has no index.
type NoIndexError struct{ Field string }

// Error has the text of controller-runtime, which programs match.
func (e NoIndexError) Error() string {
	return "Index with name " + fieldIndex + e.Field + " does not exist"
}

// NewQuery converts list options. It fails if there is no index on a field, or if the continue token is invalid.
func (s *Store) NewQuery(o *client.ListOptions, form apiutil.Form) (*Query, error) {
	q := &Query{form: form, limit: int(o.Limit), labels: o.LabelSelector, skipUnreadable: o.SkipUnreadable}
	if s.namespaced {
		q.namespace = o.Namespace
	}
	if o.FieldSelector != nil {
		for _, t := range o.FieldSelector.Requirements() {
			q.fields = append(q.fields, fieldTerm{field: t.Field, value: t.Value, not: t.Operator == selection.NotEquals})
		}
		q.nothing = len(q.fields) == 0 && !o.FieldSelector.Empty()
	}

	for n, t := range q.fields {
		builtin := t.field == metav1.ObjectNameField || t.field == NamespaceField
		_, function := s.function(t.field)
		if function == nil && !builtin {
			return nil, NoIndexError{t.field}
		}
		q.fields[n].indexed = function != nil
		// An unreadable object may have any value. One tenant's would otherwise fail the map functions of all.
		if function != nil && q.namespace == metav1.NamespaceAll {
			q.skipUnreadable = true
		}
	}

	if o.Continue == "" {
		return q, nil
	}
	var err error
	q.after, err = readContinue(o.Continue)
	return q, err
}

// selects reports whether an object matches the query, except for its field selector, which matchesFields checks.
func (q *Query) selects(key string, m metav1.Object) bool {
	inNamespace := q.namespace == "" || q.namespace == m.GetNamespace()
	onPage := q.after == "" || key > q.after
	if q.nothing || !inNamespace || !onPage {
		return false
	}
	return q.labels == nil || q.labels.Empty() || q.labels.Matches(labelsOf(m))
}

// MaySelect reports whether the query selects the object under a key if that has these labels. The answer is certain unless it is
// true and the query selects by fields too.
func (q *Query) MaySelect(key string, set labels.Set) (selected, certain bool) {
	namespace, _, _ := toolscache.SplitMetaNamespaceKey(key) // it fails only for keys that no object has
	selected = q.selects(key, &metav1.ObjectMeta{Namespace: namespace, Labels: set})
	return selected, !selected || len(q.fields) == 0
}

// Selection returns the part of the query that an API server can apply, which may select more. byNamespaceField says whether
// a term for metadata.namespace may become the namespace of the request.
func (q *Query) Selection(byNamespaceField bool) ownwrites.Selection {
	s := ownwrites.Selection{Namespace: q.namespace}
	if q.labels != nil {
		s.Labels = ownwrites.ValidLabels(q.labels)
	}
	for _, t := range q.fields {
		switch {
		case t.not || t.indexed:
		case t.field == metav1.ObjectNameField:
			s.Name = t.value
		case t.field == NamespaceField && s.Namespace == "" && byNamespaceField:
			s.Namespace = t.value
		}
	}
	return s
}

// Page sorts the objects by key, as the API server does, and returns as many as the query's limit allows. next is the
// continue token for the rest, empty if there is none.
func (q *Query) Page(found []Item) (cut []Item, next string) {
	slices.SortFunc(found, func(a, b Item) int { return strings.Compare(a.Key, b.Key) })
	if q.limit <= 0 || len(found) <= q.limit {
		return found, ""
	}
	return found[:q.limit], base64.RawURLEncoding.EncodeToString([]byte(continuePrefix + found[q.limit-1].Key))
}

// continuePrefix distinguishes the cache's continue tokens from a server's. The rest of a token is the last key of the page.
// The next page begins after that key, so an object that exists all the time is listed exactly once, whatever else changes.
const continuePrefix = "wherry1:"

func readContinue(token string) (after string, err error) {
	raw, err := base64.RawURLEncoding.DecodeString(token)
	after, ours := strings.CutPrefix(string(raw), continuePrefix)
	if err != nil || !ours {
		return "", apierrors.NewBadRequest(fmt.Sprintf("the continue token %q was not returned by a cached List", token))
	}
	return after, nil
}
