// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package envtest

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strings"

	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/wherry-dev/wherry/internal/manifest"
)

// readManifests passes the documents of all paths to take, in order. take reports whether it used one, which must then be of
// version. what is the name of the paths in errors. A path that gives nothing is logged, and so is an unused object of the group.
// Neither is an error, because suites that pass on controller-runtime have them.
func readManifests(what string, version schema.GroupVersion, paths []string, mustExist bool, take func(manifest.Document) (bool, error)) error {
	for _, path := range paths {
		if _, err := os.Stat(path); errors.Is(err, fs.ErrNotExist) && !mustExist {
			manifest.Warn("Ignoring a "+what+" path that does not exist", "path", path)
			continue
		} else if err != nil {
			// os.IsNotExist only works without wrapping.
			if at, ok := err.(*fs.PathError); ok {
				at.Op = what + " path, looked up from the test's own folder: " + at.Op
			}
			return err
		}
		documents, err := manifest.Read(path)
		if err != nil {
			return fmt.Errorf("read %ss: %w", what, err)
		}
		found := false
		for _, d := range documents {
			switch used, err := take(d); {
			case err != nil:
				return err
			case used && d.APIVersion != version.String():
				return fmt.Errorf("%s: a %s of %s: only %s is served", d.File, d.Kind, d.APIVersion, version)
			case used:
				found = true
			case strings.EqualFold(d.GroupVersionKind().Group, version.Group):
				manifest.Warn("Ignoring an object that is a patch or not a "+what, "file", d.File, "kind", d.Kind)
			}
		}
		if !found {
			manifest.Warn("A "+what+" path has no objects to install; subfolders are not read", "path", path)
		}
	}
	return nil
}
