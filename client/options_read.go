// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package client

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/labels"
)

// GetOption is an option of Get.
type GetOption interface {
	// ApplyToGet applies the option to the given options.
	ApplyToGet(*GetOptions)
}

// ListOption is an option of List and Watch.
type ListOption interface {
	// ApplyToList applies the option to the given options.
	ApplyToList(*ListOptions)
}

// GetOptions are the options of Get.
type GetOptions struct {
	// Raw is sent to the API server. Reads from a cache ignore it.
	Raw *metav1.GetOptions

	// UnsafeDisableDeepCopy makes a read from a cache return the cached object itself, which must not be changed. Nil
	// means the cache's own setting. Reads from the API server ignore it.
	UnsafeDisableDeepCopy *bool

	// DisableReadYourWritesConsistency makes a read from a cache ignore the client's own writes until the cache has
	// received their events.
	DisableReadYourWritesConsistency bool
}

// ApplyToGet copies the fields that are set to other.
func (o *GetOptions) ApplyToGet(other *GetOptions) {
	set(&other.Raw, o.Raw)
	set(&other.UnsafeDisableDeepCopy, o.UnsafeDisableDeepCopy)
	set(&other.DisableReadYourWritesConsistency, o.DisableReadYourWritesConsistency)
}

// ApplyOptions applies opts to o in order and returns o.
func (o *GetOptions) ApplyOptions(opts []GetOption) *GetOptions {
	for _, opt := range opts {
		opt.ApplyToGet(o)
	}
	return o
}

// AsGetOptions returns the options to send to the API server. A nil receiver means no options.
func (o *GetOptions) AsGetOptions() *metav1.GetOptions {
	if o == nil {
		return &metav1.GetOptions{}
	}
	return copyRaw(o.Raw)
}

// ListOptions are the options of List. Watch and DeleteAllOf use the selectors and the namespace.
type ListOptions struct {
	// LabelSelector selects by label. Nil selects everything, labels.Nothing() selects nothing.
	LabelSelector labels.Selector

	// FieldSelector selects by field. Nil selects everything, fields.Nothing() selects nothing. The API server supports
	// a few fields of each kind. A cache supports the fields that have an index.
	FieldSelector fields.Selector

	// Namespace restricts the list to one namespace. Empty means all namespaces. Cluster-scoped kinds ignore it.
	Namespace string

	// Limit is the maximum number of items; 0 means no limit. If there are more, the list's Continue is the token for the
	// next call.
	Limit int64

	// Continue is the token from an earlier List with the same options. A cache rejects tokens of the API server.
	Continue string

	// UnsafeDisableDeepCopy makes a read from a cache return the cached objects themselves, which must not be changed.
	// Nil means the cache's own setting. Reads from the API server ignore it.
	UnsafeDisableDeepCopy *bool

	// DisableReadYourWritesConsistency makes a read from a cache ignore the client's own writes until the cache has
	// received their events.
	DisableReadYourWritesConsistency bool

	// Raw is sent to the API server. The fields above override it where they are set. Reads from a cache ignore it.
	Raw *metav1.ListOptions

	// SkipUnreadable is set by the option of that name.
	SkipUnreadable bool
}

// ApplyToList copies the fields that are set to other, so its selectors replace those of earlier options.
func (o *ListOptions) ApplyToList(other *ListOptions) {
	if o.LabelSelector != nil {
		other.LabelSelector = o.LabelSelector
	}
	if o.FieldSelector != nil {
		other.FieldSelector = o.FieldSelector
	}
	set(&other.Namespace, o.Namespace)
	set(&other.Limit, max(o.Limit, 0))
	set(&other.Continue, o.Continue)
	set(&other.UnsafeDisableDeepCopy, o.UnsafeDisableDeepCopy)
	set(&other.DisableReadYourWritesConsistency, o.DisableReadYourWritesConsistency)
	set(&other.Raw, o.Raw)
	set(&other.SkipUnreadable, o.SkipUnreadable)
}

// ApplyOptions applies opts to o in order and returns o.
func (o *ListOptions) ApplyOptions(opts []ListOption) *ListOptions {
	for _, opt := range opts {
		opt.ApplyToList(o)
	}
	return o
}

// nothingSelector is a label selector that matches no object. It is sent for labels.Nothing() and
// fields.Nothing(), because these are formatted as the empty string, which the server takes for "everything".
const nothingSelector = "nothing,!nothing"

// AsListOptions returns the options to send to the API server, without the namespace. A nil receiver means no
// options.
func (o *ListOptions) AsListOptions() *metav1.ListOptions {
	if o == nil {
		return &metav1.ListOptions{}
	}
	raw := copyRaw(o.Raw)
	if o.LabelSelector != nil {
		raw.LabelSelector = o.LabelSelector.String()
	}
	if o.FieldSelector != nil {
		raw.FieldSelector = o.FieldSelector.String()
	}
	if o.selectsNothing() {
		raw.LabelSelector, raw.FieldSelector = nothingSelector, ""
	}
	if !raw.Watch { // a watch has no pages
		set(&raw.Limit, o.Limit)
		set(&raw.Continue, o.Continue)
	}
	return raw
}

// selectsNothing reports whether one of the selectors is labels.Nothing() or fields.Nothing().
func (o *ListOptions) selectsNothing() bool {
	if o.LabelSelector != nil {
		if _, selectable := o.LabelSelector.Requirements(); !selectable {
			return true
		}
	}
	return o.FieldSelector != nil && selectsNoFields(o.FieldSelector)
}

// SkipUnreadable makes a cached List leave out the objects for which it would fail with cache.ErrUnreadable. They exist, so do
// not use it to decide what to delete.
var SkipUnreadable ListOption = &ListOptions{SkipUnreadable: true}
