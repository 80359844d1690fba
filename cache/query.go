// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache

import (
	"encoding/base64"
	"fmt"
	"slices"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/selection"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/apiutil"
)

// query is a List call, as an informer answers it.
type query struct {
	form      apiutil.Form
	namespace string          // empty for all, and for kinds that are not namespaced
	labels    labels.Selector // nil for everything
	fields    []fieldTerm
	nothing   bool   // the field selector matches no object
	after     string // select only keys greater than this one
	limit     int    // 0 means no limit

	skipUnreadable bool
}

// namespaceField and metav1.ObjectNameField are the fields that can be selected without an index.
const namespaceField = "metadata.namespace"

// fieldTerm is one requirement of a field selector.
type fieldTerm struct {
	field, value string
	not          bool
}

// item is a stored object that a query found.
type item struct {
	key    string
	object any
	share  bool // the caller gets the object itself instead of a copy
}

func (it item) name() string { return it.key[strings.IndexByte(it.key, '/')+1:] }

// query converts list options. It fails if there is no index on a field, or if the continue token is invalid.
func (r *CacheReader) query(o *client.ListOptions, form apiutil.Form) (*query, error) {
	q := &query{form: form, limit: int(o.Limit), labels: o.LabelSelector, skipUnreadable: o.SkipUnreadable}
	if r.namespaced {
		q.namespace = o.Namespace
	}
	if o.FieldSelector != nil {
		for _, t := range o.FieldSelector.Requirements() {
			q.fields = append(q.fields, fieldTerm{t.Field, t.Value, t.Operator == selection.NotEquals})
		}
		q.nothing = len(q.fields) == 0 && !o.FieldSelector.Empty()
	}
	for _, t := range q.fields {
		builtin := t.field == metav1.ObjectNameField || t.field == namespaceField
		_, function := r.indexer.function(t.field)
		if function == nil && !builtin {
			return nil, noIndex(r.groupVersionKind, t.field)
		}
		// An unreadable object may have any value. One tenant's would otherwise fail the map functions of all.
		q.skipUnreadable = q.skipUnreadable || function != nil && q.namespace == ""
	}
	if o.Continue == "" {
		return q, nil
	}
	var err error
	q.after, err = readContinue(o.Continue)
	return q, err
}

// selects reports whether an object matches the query, except for its field selector, which matchesFields checks.
func (q *query) selects(key string, m metav1.Object) bool {
	return !q.nothing && (q.namespace == "" || q.namespace == m.GetNamespace()) && (q.after == "" || key > q.after) &&
		(q.labels == nil || q.labels.Empty() || q.labels.Matches(labelsOf(m)))
}

// page sorts the objects by key, as the API server does, and returns as many as the query's limit allows. next is the
// continue token for the rest, empty if there is none.
func page(found []item, q *query) (cut []item, next string) {
	slices.SortFunc(found, func(a, b item) int { return strings.Compare(a.key, b.key) })
	if q.limit <= 0 || len(found) <= q.limit {
		return found, ""
	}
	return found[:q.limit], base64.RawURLEncoding.EncodeToString([]byte(continuePrefix + found[q.limit-1].key))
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
