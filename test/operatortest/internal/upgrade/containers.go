// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package upgrade

import (
	"context"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/test/operatortest/internal/written"
)

// isSharedContainer reports whether the operator has created a Namespace or a CRD at its start.
// Deleting it would also delete what the test and the manifests have put there.
func isSharedContainer(key written.Key, record written.Object, startedAt time.Time) bool {
	kind := key.GroupKind().String()
	return record.CreatedAt.Before(startedAt) && (kind == "Namespace" || kind == "CustomResourceDefinition.apiextensions.k8s.io")
}

// findSupersededContainers returns the shared containers that the new release may have renamed,
// because it has created another of their kind. Only deleting them shows whether it still wants them.
// It omits those that are in use, with a warning.
func (c *check) findSupersededContainers(ctx context.Context) (containers []*unstructured.Unstructured, err error) {
	for key, record := range c.oldWrites.Objects {
		if record.CreatedAt.IsZero() || !isSharedContainer(key, record, c.main.StartedAt) || !c.hasNewSibling(key) {
			continue
		}
		if c.isInUse(key) {
			c.report.Warnf("was not checked for whether %s is abandoned, because the test or the manifests have objects there.", key)
			continue
		}

		stored, err := c.main.GetChild(ctx, key)
		if err != nil {
			return nil, err
		}
		if stored != nil {
			containers = append(containers, stored)
		}
	}
	return containers, nil
}

// hasNewSibling reports whether the new release has created another object of the kind of old.
func (c *check) hasNewSibling(old written.Key) bool {
	for key, record := range c.main.Writes.State().Objects {
		_, isOld := c.oldWrites.Objects[key]
		if key.GroupKind() == old.GroupKind() && !isOld && !record.CreatedAt.IsZero() {
			return true
		}
	}
	return false
}

// isInUse reports whether deleting a container might delete an object of the test or the manifests.
func (c *check) isInUse(container written.Key) bool {
	keys := slices.Clone(c.main.Created)
	for _, o := range c.objects {
		keys = append(keys, o.Object)
	}
	for _, object := range c.main.Running.Installed() {
		keys = append(keys, written.Key{GroupVersionKind: object.GroupVersionKind(), NamespacedName: client.ObjectKeyFromObject(object)})
	}

	return slices.ContainsFunc(keys, func(key written.Key) bool {
		if container.Kind == "Namespace" {
			return key.Namespace == container.Name
		}
		_, group, _ := strings.Cut(container.Name, ".")
		return key.Group == group
	})
}
