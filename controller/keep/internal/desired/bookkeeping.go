// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package desired

import (
	"slices"
	"strings"

	"github.com/wherry-dev/wherry/controller/keep/internal/jsontree"
	"github.com/wherry-dev/wherry/controller/keep/internal/record"
)

// isBookkeeping reports whether an annotation of an owner concerns only package keep. Programs copy
// their owner's annotations into pod templates, where each change of these would restart the pods.
func isBookkeeping(name string) bool {
	isOfExternal := strings.HasPrefix(name, "external.wherry.dev/") || strings.Contains(name, ".external.wherry.dev/")
	return isOfExternal || name == record.Annotation || name == record.GiveUpAnnotation
}

// labelFields are the well-known maps that hold labels or select by them.
var labelFields = []string{"labels", "matchLabels", "nodeSelector", "selector"}

// dropBookkeeping removes the copies of the bookkeeping from content, if the owner has any. It
// always removes a mark, which counts as proof and so must not come from the owner's spec.
func dropBookkeeping(content jsontree.Object, ownersAnnotations map[string]string) {
	annotations, _ := jsontree.At(content, "metadata", "annotations").(jsontree.Object)
	if _, hasMark := annotations[record.Annotation]; hasMark {
		dropAnnotations(content)
		return
	}

	for name := range ownersAnnotations {
		if isBookkeeping(name) {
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
			if isBookkeeping(name) {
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
