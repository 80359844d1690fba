// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package children

import (
	"context"
	"fmt"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/log"
	"github.com/wherry-dev/wherry/controller/keep/internal/jsontree"
	"github.com/wherry-dev/wherry/controller/keep/internal/kinds"
	"github.com/wherry-dev/wherry/controller/keep/internal/ownership"
	"github.com/wherry-dev/wherry/internal/reads"
)

// expandEarlierPVCs prepares the creation of a StatefulSet with the rule Replace. An earlier one may have left smaller PVCs.
func expandEarlierPVCs(ctx context.Context, c *child) error {
	var want kinds.StatefulSetFields
	if jsontree.Decode(c.manifest.Object, &want) != nil || len(want.Spec.Templates) == 0 {
		return nil // if it is malformed, the server says how
	}
	// The PVCs of a StatefulSet that has the name are not ours.
	err := c.writer.dryRunCreate(ctx, &c.manifest.Unstructured)
	if apierrors.IsAlreadyExists(err) {
		return conflict(c.ID)
	}
	if err != nil {
		return refusedIfRejected(err)
	}
	return resizePVCs(ctx, c, kinds.StatefulSetFields{}, want)
}

// resizePVCs gives the existing PVCs of a StatefulSet the sizes in its templates. old is the one that it replaces, or zero.
func resizePVCs(ctx context.Context, c *child, old, desired kinds.StatefulSetFields) error {
	if len(desired.Spec.Templates) == 0 {
		return nil
	}

	// The program need not have the kind in its scheme, nor the permission to watch it.
	list := &unstructured.UnstructuredList{Object: jsontree.Object{"apiVersion": "v1", "kind": "PersistentVolumeClaimList"}}
	err := c.writer.client.List(new(reads.Live).Into(ctx), list, client.InNamespace(desired.Metadata.Namespace))
	if err != nil {
		return fmt.Errorf("list the claims to enlarge them: %w", err)
	}
	var pvcs []kinds.PVCFields
	err = jsontree.Decode(list.Items, &pvcs)
	if err != nil {
		return err
	}

	// A program may copy the labels of an owner that is a child itself. Kubernetes passes them on from the template to each PVC.
	copied := []string{"", c.Owner.Object.GetLabels()[ownership.OwnerLabel]}
	for _, template := range desired.Spec.Templates {
		copied = append(copied, template.Metadata.Labels[ownership.OwnerLabel])
	}
	for i, pvc := range list.Items {
		label, asChild := pvc.GetLabels()[ownership.OwnerLabel], ownership.ID{Kind: kinds.PVC, Key: client.ObjectKeyFromObject(&pvc)}
		pvcs[i].OfAnotherOwner = !slices.Contains(copied, label) && label != c.Owner.Child(asChild).Label
	}

	resizes, err := kinds.PlanResizes(string(c.Owner.Object.GetUID()), old, desired, pvcs)
	if err != nil {
		return refused("%w", err)
	}

	for _, resize := range resizes {
		pvc := &list.Items[resize.Index]
		if resize.LeftOut != "" {
			log.FromContext(ctx).Info("A PVC keeps its size", "child", c.String(), "pvc", pvc.GetName(), "reason", resize.LeftOut)
			continue
		}

		requests := jsontree.Object{"requests": jsontree.Object{"storage": resize.Size.String()}}
		err := c.writer.merge(ctx, pvc, jsontree.Object{"spec": jsontree.Object{"resources": requests}})
		if err != nil {
			return refusedIfRejected(fmt.Errorf("%s the claim %s: %w", resize.Verb, pvc.GetName(), err))
		}
	}
	return nil
}
