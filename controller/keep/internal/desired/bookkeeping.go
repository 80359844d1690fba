// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package desired

import (
	"slices"

	"github.com/wherry-dev/wherry/controller/keep/internal/jsontree"
	"github.com/wherry-dev/wherry/controller/keep/internal/names"
)

// labelFields are the well-known maps that hold labels or select by them.
var labelFields = []string{"labels", "matchLabels", "nodeSelector", "selector"}

// dropBookkeeping removes the copies of keep's own annotations from content, if the owner has any.
// Programs copy their owner's annotations into pod templates, where each change of these would restart
// the pods. A mark is always removed, because it counts as proof and so must not come from the spec.
func dropBookkeeping(content jsontree.Object, ownersAnnotations map[string]string) {
	annotations, _ := jsontree.At(content, "metadata", "annotations").(jsontree.Object)
	if _, hasMark := annotations[names.DataAnnotation]; hasMark {
		dropAnnotations(content)
		return
	}

	for name := range ownersAnnotations {
		if names.IsBookkeeping(name) {
			dropAnnotations(content)
			return
		}
	}
}

// dropAnnotations removes the bookkeeping from all maps but labels, at any depth, because a custom
// resource may take annotations in a field of any name. It also removes a map that has nothing
// else, and the metadata around it, so that the result is as it was before the owner was annotated.
func dropAnnotations(object jsontree.Object) (hasDropped bool) {
	for name, value := range object {
		switch value := value.(type) {
		case string:
			if names.IsBookkeeping(name) {
				delete(object, name)
				hasDropped = true
			}
		case jsontree.Object:
			if !slices.Contains(labelFields, name) && dropAnnotations(value) && len(value) == 0 {
				delete(object, name)
				hasDropped = hasDropped || name == "annotations"
			}
		case []any:
			for _, item := range value {
				inner, _ := item.(jsontree.Object)
				dropAnnotations(inner)
			}
		}
	}
	return hasDropped
}
