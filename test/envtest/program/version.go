// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package program

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
)

// releasedVersion is the released version of the module with the program's source that
// goes with this package. No go.mod requires that module: its requirements on
// Kubernetes' unpublished modules would break every importer.
const releasedVersion = "v0.1.0"

// isPlaceholder reports whether a version stands for a clone: it is releasedVersion before make release has
// set it, or what go.mod requires beside a replace line. Whatever a host serves for it is not ours.
func isPlaceholder(version string) bool {
	return version == "v0.1.0" || version == "v0.0.0-00010101000000-000000000000"
}

// atCommit matches this module with a pseudo-version, as the folder in the module
// cache or at the end of its line in vendor/modules.txt.
var atCommit = regexp.MustCompile(`(?im)` + regexp.QuoteMeta(self) + `[@ ]v[^/\s]*[-.](\d{14}-[0-9a-f]{12})(/|\r?$)`)

// versionOf returns the version of the program's source that goes with a file of
// this package: the same commit if this module is not used at a release. The build
// information would be simpler, but that of a test lists no modules.
func versionOf(file string) string {
	if vendor, _, ok := strings.Cut(file, "/vendor/"+self+"/"); ok {
		list, _ := os.ReadFile(filepath.Join(vendor, "vendor", "modules.txt")) // without it, nothing matches
		file = string(list)
	}
	// The module cache writes the capital A as !a.
	if commit := atCommit.FindStringSubmatch(strings.ReplaceAll(file, "!", "")); commit != nil {
		return "v0.0.0-" + commit[1] // valid whatever tags that module has
	}
	return releasedVersion
}
