// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package chart

import (
	"fmt"
	"strings"
	"unicode"

	"github.com/wherry-dev/wherry/internal/manifest/workload"
)

// CheckDeployable returns an error if the API server would accept the manifests in file, but the
// operator would not work. That is the case if an image cannot be pulled because of how IMG is
// written, or if an overlay has renamed an object on which the webhooks' CA injection depends. dir
// is the project's directory.
func CheckDeployable(dir, file string) error {
	_, err := readDeployable(dir, file)
	return err
}

func readDeployable(dir, file string) ([]*object, error) {
	objects, err := readObjects(file)
	if err != nil {
		return nil, err
	}
	if len(objects) == 0 {
		return nil, fmt.Errorf("%s has no objects: see make render", file)
	}

	if err := checkImages(objects); err != nil {
		return nil, err
	}
	in := &installer{objects: objects}
	return objects, in.checkWebhookNames(dir)
}

// checkImages rejects an image with white space, which the API server accepts in a pod template but
// not in the pods. YAML turns a carriage return in IMG into a space.
func checkImages(objects []*object) error {
	for _, o := range objects {
		for _, container := range workload.Containers(o) {
			image, hasImage := container["image"].(string)
			isBlank := strings.TrimSpace(image) == ""
			switch {
			// Other workloads may leave their image to a tool that fills it in.
			case hasImage && isBlank && container["name"] == workload.Manager:
				return fmt.Errorf("%s has an empty image: check IMG", describe(o))
			case !isBlank && strings.ContainsFunc(image, unicode.IsSpace):
				return fmt.Errorf("%s has the image %q: check IMG for a space or a carriage return", describe(o), image)
			}
		}
	}
	return nil
}
