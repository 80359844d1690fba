// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package change

import (
	"strings"

	"github.com/wherry-dev/wherry/cmd/wherry/internal/project"
)

// blameStaleEntries replaces an error from kustomize with the stale entries of PROJECT that have
// caused it. It returns any other error unchanged.
//
// A new kind gets the old group from PROJECT, so config/crd lists a file such as
// bases/old.example.com_restores.yaml. controller-gen writes the CRD under the new group instead,
// and kustomize then fails with a long error about the missing file.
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
