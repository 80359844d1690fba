// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package versions

import (
	"regexp"
	"strings"

	"github.com/wherry-dev/wherry/cmd/wherry/internal/change"
	"github.com/wherry-dev/wherry/cmd/wherry/internal/project"
)

// adviseOnPositions lists the lines in the user's manifests that select a CRD version by index,
// such as JSON patches and kustomize replacements. controller-gen sorts versions by name, so adding
// or removing a version can make these lines target the wrong one.
func adviseOnPositions(p *project.Project) string {
	manifests, err := readManifests(p)
	if err != nil {
		// Don't fail the whole change just because this warning cannot be computed.
		return "Your manifests were not checked for patches of /spec/versions: " + err.Error()
	}

	indexedVersion := regexp.MustCompile(`/spec/versions/\d+|\bspec\.versions\.\d+`)
	var places []string
	for name, text := range manifests {
		for i, line := range strings.Split(string(text), "\n") {
			isComment := strings.HasPrefix(strings.TrimSpace(line), "#")
			if match := indexedVersion.FindString(line); match != "" && !isComment {
				places = append(places, place(name, i+1, match))
			}
		}
	}
	return change.Listing("These lines select a version of a CRD by its position, which may have changed. "+
		"Compare them with config/crd/bases:", places)
}
