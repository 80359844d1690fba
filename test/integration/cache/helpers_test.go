// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache_test

import (
	"fmt"

	"k8s.io/apimachinery/pkg/types"

	"github.com/wherry-dev/wherry/client"
)

// empty returns an object without a name, to read into or to select the kind.
func (s shape) empty() client.Object { return s.object("", "") }

// mergePatch formats a JSON merge patch.
func mergePatch(format string, args ...any) client.Patch {
	return client.RawPatch(types.MergePatchType, fmt.Appendf(nil, format, args...))
}
