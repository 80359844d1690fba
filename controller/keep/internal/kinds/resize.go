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
)

// laterReplicas is how many PVCs beyond the last replica may have been made in advance. A higher number is rather a year or a date.
const laterReplicas = 100

// Resize is a new request for one PVC.
type Resize struct {
	Index   int // of the PVC
	Size    resource.Quantity
	Verb    string // for messages
	LeftOut string // why the PVC does not get it, or empty
}

// PlanResizes returns what gives the PVCs of a StatefulSet the sizes in its templates, or why one of them cannot have that size.
// owner is the UID of the StatefulSet's owner. old is the StatefulSet that is replaced, or zero.
func PlanResizes(owner string, old, desired StatefulSetFields, pvcs []PVCFields) (resizes []Resize, err error) {
	for _, template := range desired.Spec.Templates {
		size, before := template.Size(), old.template(template.Metadata.Name).Size()
		shrinks := size.Cmp(before) < 0
		for i, pvc := range pvcs {
			// Kubernetes names the PVCs TEMPLATE-STATEFULSET-ORDINAL.
			suffix, found := strings.CutPrefix(pvc.Metadata.Name, template.Metadata.Name+"-"+desired.Metadata.Name+"-")
			ordinal, err := strconv.Atoi(suffix)
			if !found || err != nil || strconv.Itoa(ordinal) != suffix || pvc.Metadata.DeletionTimestamp != nil {
				continue
			}

			request, capacity := pvc.Size(), pvc.Status.Capacity[corev1.ResourceStorage]
			resize := Resize{Index: i, Size: size, LeftOut: desired.whyNotOwn(pvc, ordinal, owner)}
			switch {
			case resize.LeftOut == "" && shrinks && size.Cmp(capacity) < 0:
				return nil, fmt.Errorf("a claim cannot shrink: ask for at least %s in the claim template %s", &capacity, template.Metadata.Name)
			case size.Cmp(request) > 0:
				resize.Verb = "enlarge"
			case shrinks && request.Cmp(before) == 0: // its volume has not reached the old size
				resize.Verb = "lower the request of"
			default:
				continue
			}

			// The server lets only a bound PVC change its size.
			switch {
			case resize.LeftOut != "" || pvc.Status.Phase != corev1.ClaimPending || pvc.Spec.VolumeName != "":
			case !desired.hasReplica(ordinal, 0):
				resize.LeftOut = "it was never bound, and no replica needs it yet"
			default:
				return nil, fmt.Errorf("%s the claim %s: it was never bound, so its size cannot change: ask for %s until it is bound; "+
					"if it never will be, delete the StatefulSet with --cascade=orphan, and then this PVC, which has no data, and its pod",
					resize.Verb, pvc.Metadata.Name, &request)
			}
			resizes = append(resizes, resize)
		}
	}
	return resizes, nil
}

// whyNotOwn returns why a PVC with the name for an ordinal is not the StatefulSet's, or "". The name alone does not prove that it is:
// data-db-2024 may be anybody's.
func (s StatefulSetFields) whyNotOwn(pvc PVCFields, ordinal int, owner string) string {
	if ref := metav1.GetControllerOfNoCopy(&pvc.Metadata); ref != nil {
		isThis := ref.Kind == StatefulSet.Kind && ref.Name == s.Metadata.Name
		isItsPod := ref.Kind == "Pod" && ref.Name == fmt.Sprint(s.Metadata.Name, "-", ordinal)
		if !isThis && !isItsPod && string(ref.UID) != owner {
			return "it is controlled by " + ref.Kind + " " + ref.Name
		}
	}
	// Kubernetes gives these labels to each PVC that it creates, so they show those of replicas that were scaled away.
	isSelected := labels.SelectorFromValidatedSet(s.Spec.Selector.MatchLabels).Matches(labels.Set(pvc.Metadata.Labels))
	switch {
	case pvc.OfAnotherOwner:
		return "it is the child of another owner"
	case !isSelected && !s.hasReplica(ordinal, laterReplicas):
		return "it lacks the labels of the selector, and its number is far from those of the replicas"
	}
	return ""
}

// hasReplica reports whether an ordinal would be in use with more replicas.
func (s StatefulSetFields) hasReplica(ordinal, more int) bool {
	first := int(ptr.Deref(s.Spec.Ordinals.Start, 0))
	return ordinal >= first && ordinal < first+int(ptr.Deref(s.Spec.Replicas, 1))+more
}
