// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package migrate

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/wherry-dev/wherry/cmd/wherry/internal/inspect"
	"github.com/wherry-dev/wherry/cmd/wherry/internal/origin"
)

// missingPackage matches the line that the go command prints for a k8s.io package that no required
// module provides. The groups are the package path and the module path.
var missingPackage = regexp.MustCompile(`(?m)finding module for package ((k8s\.io/[\w-]+)\S*)$`)

// explainRemoved replaces goErr, an error from the go command, with a list of the offending imports
// if it was caused by packages that Kubernetes has removed. It returns any other error unchanged.
//
// The go command's own message is misleading in this case: it is about the latest version of
// Kubernetes, where the command went looking for the packages, rather than the required version.
func explainRemoved(p *project, goErr error) error {
	code, _ := inspect.Project(p.dir, false) // it reports unreadable files as findings, not as errors

	var places []string
	release := ""
	for _, m := range missingPackage.FindAllStringSubmatch(goErr.Error(), -1) {
		pkg, version := m[1], origin.Required(p.mod, m[2])
		if version == "" || matchingVersion(m[2], version) == "" {
			continue // the module is not required, or is not released with Kubernetes
		}

		release = "1." + strings.Split(version, ".")[1] // v0.X.Y belongs to Kubernetes 1.X
		for _, place := range code.Imports[pkg] {
			places = append(places, place+": "+pkg)
		}
		if len(code.Imports[pkg]) == 0 {
			places = append(places, fmt.Sprintf("a dependency imports %s: find it with `go mod why %[1]s`, and upgrade it", pkg))
		}
	}
	if len(places) == 0 {
		return goErr
	}

	slices.Sort(places)
	return fmt.Errorf("these packages are not in Kubernetes %s; use another version of their API, and repeat the command:\n  %s",
		release, strings.Join(slices.Compact(places), "\n  "))
}
