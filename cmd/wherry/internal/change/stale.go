// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package change

import (
	"strings"

	"github.com/wherry-dev/wherry/cmd/wherry/internal/project"
)

// blameStaleEntries replaces a kustomize error caused by stale entries in PROJECT with an error
// that lists those entries. It returns any other error unchanged.
//
// After a group is renamed, a new kind still takes the old group from PROJECT, so config/crd lists
// a file such as bases/old.example.com_restores.yaml. But controller-gen writes the CRD under the
// new group, and kustomize fails with a long error about the missing file.
func blameStaleEntries(renderErr error, stale []project.StaleEntry) error {
	var causes []string
	for _, s := range stale {
		if strings.Contains(renderErr.Error(), s.Entry.QualifiedGroup()) {
			causes = append(causes, s.String())
		}
	}

	if len(causes) == 0 {
		return renderErr
	}
	return Refusal("an API group has been renamed; correct PROJECT, and repeat the command:", causes)
}
