// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package readiness

import (
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/apiutil"
	"github.com/wherry-dev/wherry/controller/keep/internal/desired"
	"github.com/wherry-dev/wherry/controller/keep/internal/jsontree"
	"github.com/wherry-dev/wherry/controller/keep/internal/kinds"
)

// claimFields holds the fields of a PVC or a claim template that storageHint needs.
type claimFields struct {
	Spec struct {
		Class string `json:"storageClassName"`
	} `json:"spec"`
	Status struct {
		Phase corev1.PersistentVolumeClaimPhase `json:"phase"`
	} `json:"status"`
}

type volumeFields struct {
	Claim struct {
		Name string `json:"claimName"`
	} `json:"persistentVolumeClaim"`
}

// storageFields holds the fields of a Pod or a workload that say which PVCs it uses.
type storageFields struct {
	Spec struct {
		Volumes  []volumeFields `json:"volumes"`
		Template struct {
			Spec struct {
				Volumes []volumeFields `json:"volumes"`
			} `json:"spec"`
		} `json:"template"`
		ClaimTemplates []claimFields `json:"volumeClaimTemplates"`
	} `json:"spec"`
	Status struct {
		Replicas        int32  `json:"replicas"`
		Ready           int32  `json:"readyReplicas"`
		CurrentRevision string `json:"currentRevision"`
		UpdateRevision  string `json:"updateRevision"`
	} `json:"status"`
}

// storageHint returns a hint that names the storage class for which obj, a Pod or a workload that is
// not ready, may be waiting. It returns "" if there is none. others are the objects that are checked
// together with obj.
//
// Kubernetes reports a class that does not exist only in an event of the PVC. Reading the class would
// require a ClusterRole, so the hint leaves that check to the reader.
func storageHint(obj client.Object, others []client.Object) string {
	var fields storageFields
	if jsontree.Decode(obj, &fields) != nil {
		return "" // a custom resource uses one of the names for something else
	}

	for _, volume := range slices.Concat(fields.Spec.Volumes, fields.Spec.Template.Spec.Volumes) {
		key := client.ObjectKey{Namespace: obj.GetNamespace(), Name: volume.Claim.Name}
		if pvc := findClaim(others, key); pvc.Status.Phase == corev1.ClaimPending {
			return fmt.Sprintf("; if its PVC %s stays unbound, check that %s exists", key.Name, pvc.describeClass())
		}
	}
	return fields.hintForTemplates()
}

// hintForTemplates names the classes in a StatefulSet's claim templates. Its status says nothing about
// its PVCs, so the hint is limited to what a wrong class looks like: no pod is ready, and no rollout
// explains that.
func (f *storageFields) hintForTemplates() (hint string) {
	isRollingOut := f.Status.CurrentRevision != f.Status.UpdateRevision
	if f.Status.Replicas == 0 || f.Status.Ready > 0 || isRollingOut {
		return ""
	}

	var classes []string
	for _, template := range f.Spec.ClaimTemplates {
		if class := template.Spec.Class; class != "" && !slices.Contains(classes, class) {
			classes = append(classes, class)
			hint += fmt.Sprintf("; if a PVC is unbound, check that %s exists", template.describeClass())
		}
	}
	if hint != "" {
		// A PVC from an earlier StatefulSet keeps its class, whatever the template says now.
		hint += ", and if it was never bound and has another class, delete it and its pod"
	}
	return hint
}

// findClaim returns the PVC with this key among objects, or the zero value.
func findClaim(objects []client.Object, key client.ObjectKey) claimFields {
	for _, obj := range objects {
		obj, _ := desired.Unwrap(obj)
		if apiutil.IsNil(obj) || kindOf(obj) != kinds.PVC || client.ObjectKeyFromObject(obj) != key {
			continue
		}

		var pvc claimFields
		if jsontree.Decode(obj, &pvc) == nil {
			return pvc
		}
	}
	return claimFields{}
}

func (c claimFields) describeClass() string {
	if c.Spec.Class == "" {
		return "a default storage class or a matching volume"
	}
	return fmt.Sprintf("the storage class %q", c.Spec.Class)
}
