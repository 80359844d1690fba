// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package deploy

import (
	"fmt"
	"strings"

	"github.com/wherry-dev/wherry/internal/manifest/workload"
)

// placeholderImage is the image that the manifests have if IMG is not set.
const placeholderImage = "controller:latest"

// checkImageIsNamed returns an error if the placeholder would replace a running image. A first
// deploy may have the placeholder, because a simulated cluster pulls no image.
func (in installation) checkImageIsNamed() error {
	for _, stored := range in.stored {
		running := map[string]string{} // by the container's name
		for _, container := range workload.Containers(stored) {
			running[fmt.Sprint(container["name"])], _ = container["image"].(string)
		}

		for _, m := range in.manifests.without(func(m manifest) bool { return !m.describes(stored) }) {
			for _, container := range workload.Containers(m.object) {
				image := running[fmt.Sprint(container["name"])]
				if container["image"] == placeholderImage && image != "" && image != placeholderImage {
					return fmt.Errorf("IMG is not set, so %s would replace the image of %s. To keep that image, pass IMG=%s",
						placeholderImage, nameOf(stored), image)
				}
			}
		}
	}
	return nil
}

// watchedNamespaces returns the namespaces to which its flags restrict the running operator.
func (in installation) watchedNamespaces() (namespaces []string) {
	for _, stored := range in.stored {
		for _, container := range workload.Containers(stored) {
			for _, flag := range workload.FindFlag(container, workload.WatchFlag) {
				namespaces = append(namespaces, strings.Fields(strings.ReplaceAll(flag.Value, ",", " "))...)
			}
		}
	}
	return namespaces
}
