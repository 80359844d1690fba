// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package container

import (
	"fmt"
	"io"
	"path"
	"slices"
	"strings"
)

// replaceDirectory returns a copy of words in which the directory from is replaced by to. It
// changes only words of the form path or NAME=path.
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

// VolumeHint returns advice for a migrated operator that exited or never became ready, possibly
// because it needs a file from one of its volumes. For any other operator, it returns "".
func (c *Container) VolumeHint() string {
	if !c.project.Layout.IsMigrated {
		return ""
	}

	hint := fmt.Sprintf(serviceAccountAdvice, c.project.Pod.Namespace)
	var others []string
	for _, mount := range c.project.Pod.Container.VolumeMounts {
		switch {
		case !slices.Contains(c.project.CertificateMounts(), mount.MountPath):
			others = append(others, mount.MountPath)
		case !c.names(mount.MountPath):
			hint += fmt.Sprintf(fixedPathAdvice, mount.MountPath)
		}
	}

	if len(others) > 0 {
		hint += fmt.Sprintf("\nIts volumes at %q are not mounted here. If it needs a file from them, "+
			"name a local copy with Args or Env in operatortest.Options", others)
	}
	return hint
}

// Every pod mounts the service account's volume, although its manifest does not list it.
const serviceAccountAdvice = "\nA pod's files in /var/run/secrets do not exist here. If the operator reads its namespace from them, " +
	"pass it %q with Args or Env in operatortest.Options. If it calls rest.InClusterConfig, use ctrl.GetConfig instead"

const fixedPathAdvice = "\nIts certificate's volume at %[1]s is not mounted here. If its own code reads or waits for a file there, " +
	"let it take that directory from a flag or a variable, and set that to %[1]s in the container's args or env. " +
	"The test replaces this value with a local directory that has the certificate"

// names reports whether any of the container's arguments or variables mentions dir.
func (c *Container) names(dir string) bool {
	env, _ := c.environment(io.Discard)
	words := slices.Concat(c.project.Pod.Container.Command, c.project.Pod.Container.Args, env)
	return slices.ContainsFunc(words, func(word string) bool { return strings.Contains(word, path.Clean(dir)) })
}
