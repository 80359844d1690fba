// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package container

import (
	"fmt"
	"slices"
	"strings"
)

// replaceDirectory returns words with the directory from replaced by to. A word is a path, or has
// the form NAME=path. Other words stay as they are.
func replaceDirectory(words []string, from, to string) []string {
	from = strings.TrimSuffix(from, "/")

	replaced := slices.Clone(words)
	for i, word := range words {
		valueStart := strings.Index(word, "=") + 1 // 0 for a word without a name
		rest, hasPrefix := strings.CutPrefix(word[valueStart:], from)
		if hasPrefix && (rest == "" || strings.HasPrefix(rest, "/")) {
			replaced[i] = word[:valueStart] + to + rest
		}
	}
	return replaced
}

// VolumeHint returns advice for a migrated operator that has failed, if it may have missed a file
// from one of its volumes. Otherwise it returns "".
func (c *Container) VolumeHint() string {
	var dirs []string
	for _, mount := range c.project.Pod.Container.VolumeMounts {
		if !slices.Contains(c.project.CertificateMounts(), mount.MountPath) {
			dirs = append(dirs, mount.MountPath)
		}
	}
	if !c.project.Layout.IsMigrated() || len(dirs) == 0 {
		return ""
	}
	return fmt.Sprintf("\nIts volumes at %q are not mounted here. If it needs a file from them, "+
		"name a local copy with Args or Env in operatortest.Options", dirs)
}
