// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package kinds

import (
	"fmt"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/utils/ptr"

	"github.com/wherry-dev/wherry/controller/keep/internal/ownership"
)

// Resize is a new request for one PVC.
type Resize struct {
	Index int // of the PVC
	Size  resource.Quantity
	Verb  string // for messages
}

// PlanResizes returns what gives the PVCs of a StatefulSet the sizes in its templates, or why one of them cannot have that size.
// owner is the UID of the StatefulSet's owner. old is the StatefulSet that is replaced, or zero.
func PlanResizes(owner string, old, desired StatefulSetFields, pvcs []PVCFields) (resizes []Resize, err error) {
	for _, template := range desired.Spec.Templates {
		size, before := template.Size(), old.template(template.Metadata.Name).Size()
		shrinks := size.Cmp(before) < 0
		for i, pvc := range pvcs {
			if !desired.uses(template, pvc, owner) || pvc.Metadata.DeletionTimestamp != nil {
				continue
			}
			request, capacity := pvc.Size(), pvc.Status.Capacity[corev1.ResourceStorage]
			resize := Resize{Index: i, Size: size}
			switch {
			case shrinks && size.Cmp(capacity) < 0:
				return nil, fmt.Errorf("a claim cannot shrink: ask for at least %s in the claim template %s", &capacity, template.Metadata.Name)
			case size.Cmp(request) > 0:
				resize.Verb = "enlarge"
			case shrinks && request.Cmp(before) == 0: // its volume has not reached the old size
				resize.Verb = "lower the request of"
			default:
				continue
			}
			if pvc.Status.Phase == corev1.ClaimPending && pvc.Spec.VolumeName == "" {
				return nil, fmt.Errorf("%s the claim %s: it was never bound, so its size cannot change: ask for %s until it is bound; "+
					"if it never will be, delete the StatefulSet with --cascade=orphan, and then this PVC, which has no data, and its pod",
					resize.Verb, pvc.Metadata.Name, &request)
			}
			resizes = append(resizes, resize)
		}
	}
	return resizes, nil
}

// uses reports whether a PVC is the StatefulSet's own for a template. The name alone does not prove that: data-db-2024 may be anybody's.
func (s StatefulSetFields) uses(template, pvc PVCFields, owner string) bool {
	suffix, found := strings.CutPrefix(pvc.Metadata.Name, template.Metadata.Name+"-"+s.Metadata.Name+"-")
	ordinal, err := strconv.ParseInt(suffix, 10, 32)
	if !found || err != nil || pvc.Metadata.Labels[ownership.OwnerLabel] != "" {
		return false
	}
	if ref := metav1.GetControllerOfNoCopy(&pvc.Metadata); ref != nil {
		isThis := ref.Kind == StatefulSet.Kind && ref.Name == s.Metadata.Name
		isItsPod := ref.Kind == "Pod" && ref.Name == s.Metadata.Name+"-"+suffix
		if !isThis && !isItsPod && string(ref.UID) != owner {
			return false
		}
	}
	first := int64(s.Spec.Ordinals.Start)
	isMounted := ordinal >= first && ordinal < first+int64(ptr.Deref(s.Spec.Replicas, 1))
	// Kubernetes gives these labels to each PVC that it creates, so they show those of replicas that were scaled away.
	return isMounted || labels.SelectorFromValidatedSet(s.Spec.Selector.MatchLabels).Matches(labels.Set(pvc.Metadata.Labels))
}
