// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package versions

import (
	"regexp"
	"strings"

	"github.com/wherry-dev/wherry/cmd/wherry/internal/change"
	"github.com/wherry-dev/wherry/cmd/wherry/internal/project"
)

// adviseOnPositions lists the lines of the user's manifests that select a version of a CRD by its
// index, as a JSON patch or a replacement of kustomize does. controller-gen sorts the versions by
// name, so adding or removing one can make such a line apply to another version.
func adviseOnPositions(p *project.Project) string {
	manifests, err := readManifests(p)
	if err != nil {
		// A missing warning is no reason to refuse the change.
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
