// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package upgrade

import (
	"context"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/wherry-dev/wherry/test/operatortest/internal/harm"
	"github.com/wherry-dev/wherry/test/operatortest/internal/written"
)

// readChildren returns the existing objects that either release has created or maintains.
func (c *check) readChildren(ctx context.Context) (harm.Children, error) {
	children := harm.Children{}
	for key, record := range c.main.Writes.State().Objects {
		stored, err := c.main.GetChild(ctx, key)
		if err != nil {
			return nil, err
		}
		if stored != nil {
			children.Add(stored, !record.CreatedAt.IsZero())
		}
	}
	return children, nil
}

// useVersionsOf reads the children in after again if before has them in another API version, because
// only the fields of one version can be compared.
func (c *check) useVersionsOf(ctx context.Context, before, after harm.Children) error {
	for key, old := range before {
		if after[key] == nil || after[key].GetAPIVersion() == old.GetAPIVersion() {
			continue
		}
		stored, err := c.main.GetChild(ctx, written.Key{GroupVersionKind: old.GroupVersionKind(), NamespacedName: key.NamespacedName})
		if err != nil {
			return err
		}
		if stored != nil {
			after[key] = stored
		}
	}
	return nil
}

// readData returns the objects with data that the operator can harm without having written them:
// all Secrets, and the PVCs of its StatefulSets.
func (c *check) readData(ctx context.Context) (harm.Children, error) {
	var secrets unstructured.UnstructuredList
	secrets.SetGroupVersionKind(corev1.SchemeGroupVersion.WithKind("SecretList"))
	if err := c.main.Client.List(ctx, &secrets); err != nil {
		return nil, err
	}
	pvcs, err := c.findAllPVCs(ctx, time.Time{})

	data := harm.Children{}
	for _, secret := range secrets.Items {
		data.Add(&secret, false)
	}
	for _, pvc := range pvcs {
		data.Add(pvc, false)
	}
	return data, err
}

// compareData adds the harm to before, which comes from readData. children are the objects that the
// operator has written by now.
func (c *check) compareData(ctx context.Context, before, children harm.Children) error {
	after, err := c.readData(ctx)
	if err != nil {
		return err
	}

	// Ignore other writers, because a chart may render a new value for a Secret each time.
	for key, old := range before {
		if children[key] == nil && after[key] != nil && after[key].GetUID() == old.GetUID() {
			delete(before, key)
		}
		old.SetManagedFields(nil) // its FieldOwners are not those of the earlier release
	}
	c.harms.AddChanges(before, after)
	return nil
}
