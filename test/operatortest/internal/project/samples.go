// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package project

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/wherry-dev/wherry/internal/manifest"
)

// ReadSamples returns the objects in the files of config/samples, in the order of the files' names.
// It skips what is no named object, such as the kustomization. skipped has the errors for the rest.
func ReadSamples(projectDir string) (samples []*unstructured.Unstructured, skipped []error) {
	dir := filepath.Join(projectDir, "config", "samples")
	if _, err := os.Stat(dir); errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	documents, err := manifest.Read(dir)
	if err != nil {
		return nil, []error{err}
	}

	for _, doc := range documents {
		if doc.Kind == "Kustomization" || !hasMetadata(doc) {
			continue
		}
		if sample, err := objectToApply(doc); err != nil {
			skipped = append(skipped, err)
		} else {
			samples = append(samples, sample)
		}
	}
	return samples, skipped
}
