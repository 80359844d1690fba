// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package conversion

import (
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/wherry-dev/wherry/client/conversion"
	"github.com/wherry-dev/wherry/internal/extension"
)

var _ extension.ConversionHandler = (*webhook)(nil)

// ConvertedKinds implements extension.ConversionHandler.
func (wh *webhook) ConvertedKinds() []schema.GroupKind {
	kinds := sets.New[schema.GroupKind]()
	for gvk := range wh.scheme.AllKnownTypes() {
		if wh.converts(gvk) {
			kinds.Insert(gvk.GroupKind())
		}
	}
	return kinds.UnsortedList()
}

// converts reports whether gvk has a registered converter, or a Go type that converts to a hub.
func (wh *webhook) converts(gvk schema.GroupVersionKind) bool {
	if _, registered := wh.registry.GetConverter(gvk.GroupKind()); registered {
		return true
	}

	// Skip lists. Some APIs define conversion methods on them too, but a list has no CRD.
	obj, err := wh.scheme.New(gvk)
	_, isSpoke := obj.(conversion.Convertible)
	return err == nil && isSpoke && !meta.IsListType(obj)
}
