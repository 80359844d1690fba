// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep

import (
	"cmp"
	"slices"
	"strings"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/keep/internal/desired"
)

// With attaches rules to child. Pass the result only to Apply, ApplyStages, Delete and Ready.
//
// Those functions read and fill in child itself, so you can keep using your own variable after the
// call.
func With(child client.Object, rules ...Rule) client.Object {
	obj, childRules := desired.Unwrap(child)
	for _, rule := range rules {
		switch rule {
		case Retain:
			childRules.Retain = true
		case Disposable:
			childRules.Disposable = true
		case Recreate:
			childRules.Recreate = true
		case NoStatus:
			childRules.NoStatus = true
		case Once:
			childRules.Once = true
		case Replace:
			childRules.Replace = true
		case Adopt:
			childRules.Adopt = true
		default:
			// The remaining rules carry an argument after their prefix.
			path, isInitial := strings.CutPrefix(string(rule), initialPrefix)
			condition, isReadyWhen := strings.CutPrefix(string(rule), readyWhenPrefix)
			switch {
			case isInitial:
				childRules.Initial = append(slices.Clip(childRules.Initial), path)
			case isReadyWhen && condition != "":
				childRules.ReadyWhen = append(slices.Clip(childRules.ReadyWhen), condition)
			default:
				childRules.Unknown = cmp.Or(childRules.Unknown, string(rule))
			}
		}
	}
	return desired.Wrap(obj, childRules)
}
