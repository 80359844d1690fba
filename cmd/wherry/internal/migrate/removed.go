// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package migrate

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/wherry-dev/wherry/cmd/wherry/internal/origin"
)

// lookedFor matches what the go command says of a package that no required module has. The groups are the package and its module.
var lookedFor = regexp.MustCompile(`(?m)finding module for package ((k8s\.io/[\w-]+)\S*)$`)

// explainRemoved returns an error that names the imports of packages which Kubernetes has removed, if the go command has failed
// over them. Its own words are about the latest Kubernetes, in which it looks for them. Any other failure is returned as it is.
func explainRemoved(p *project, failure error) error {
	code, _ := inspect(p.dir, false) // what cannot be read is a finding of another sort
	var places []string
	kubernetes := ""
	for _, m := range lookedFor.FindAllStringSubmatch(failure.Error(), -1) {
		pkg, version := m[1], origin.Required(p.mod, m[2])
		if version == "" || wanted(m[2], version) == "" {
			continue
		}
		kubernetes = "1." + strings.Split(version, ".")[1]
		for _, place := range code.imports[pkg] {
			places = append(places, place+": "+pkg)
		}
		if len(code.imports[pkg]) == 0 {
			places = append(places, fmt.Sprintf("a library imports %s: upgrade the one that `go mod why %[1]s` names", pkg))
		}
	}
	if len(places) == 0 {
		return failure
	}
	slices.Sort(places)
	return fmt.Errorf("these packages are not in Kubernetes %s; use another version of their API, and repeat the command:\n  %s",
		kubernetes, strings.Join(slices.Compact(places), "\n  "))
}
