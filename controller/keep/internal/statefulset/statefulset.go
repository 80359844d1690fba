// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package statefulset

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	"github.com/wherry-dev/wherry/controller/keep/internal/jsontree"
)

// Fields holds the fields of a StatefulSet that decide whether a replacement can take
// over its pods and PVCs.
type Fields struct {
	Metadata metav1.ObjectMeta `json:"metadata"`
	Spec     struct {
		Replicas *int32 `json:"replicas"`
		Service  string `json:"serviceName"`
		Ordinals struct {
			Start *int32 `json:"start"`
		} `json:"ordinals"`
		Selector  metav1.LabelSelector `json:"selector"`
		Templates []PVCFields          `json:"volumeClaimTemplates"`
	} `json:"spec"`
}

// PVCFields holds the fields of a PVC or of a claim template.
type PVCFields struct {
	Metadata metav1.ObjectMeta                  `json:"metadata"`
	Spec     corev1.PersistentVolumeClaimSpec   `json:"spec"`
	Status   corev1.PersistentVolumeClaimStatus `json:"status"`

	// OfAnotherOwner is set by the caller if the PVC's labels mark it as a child of an owner other
	// than the StatefulSet's.
	OfAnotherOwner bool `json:"-"`

	// HasOurRequest is set by the caller if the PVC's request comes from an earlier [Resize].
	HasOurRequest bool `json:"-"`
}

// Size returns the requested storage.
func (p PVCFields) Size() resource.Quantity { return p.Spec.Resources.Requests[corev1.ResourceStorage] }

// immutablePart returns the spec without its storage request. It defaults volumeMode as the server
// does, so that a desired spec can be compared with a stored one.
func (p PVCFields) immutablePart() corev1.PersistentVolumeClaimSpec {
	spec := p.Spec
	spec.Resources.Requests = nil
	spec.VolumeMode = cmp.Or(spec.VolumeMode, new(corev1.PersistentVolumeFilesystem))
	return spec
}

// template returns the claim template with the given name, or the zero value if there is none.
func (s Fields) template(name string) PVCFields {
	for _, template := range s.Spec.Templates {
		if template.Metadata.Name == name {
			return template
		}
	}
	return PVCFields{}
}

// managersOfOrdinals returns the field managers that have set the ordinals.
func (s Fields) managersOfOrdinals() (managers []string) {
	for _, entry := range s.Metadata.ManagedFields {
		if entry.FieldsV1 != nil && bytes.Contains(entry.FieldsV1.GetRawBytes(), []byte(`"f:ordinals"`)) {
			managers = append(managers, entry.Manager)
		}
	}
	return managers
}

// DeletesPVCs reports whether manifest describes a StatefulSet whose PVCs are deleted with it.
func DeletesPVCs(manifest jsontree.Object) bool {
	return jsontree.StringAt(manifest, "spec", "persistentVolumeClaimRetentionPolicy", "whenDeleted") == "Delete"
}

// CheckReplacement checks that the StatefulSet old can be deleted and recreated as desired while
// keeping its pods and PVCs. If not, it returns an error that tells the user what to do. fieldOwner
// is the operator's field manager.
func CheckReplacement(fieldOwner string, old, desired Fields) error {
	scaledByOthers := desired.Spec.Replicas == nil && old.Spec.Replicas != nil && *old.Spec.Replicas != 1
	oldStart := ptr.Deref(old.Spec.Ordinals.Start, 0)
	// If only fieldOwner has set the start ordinal, a replacement may drop it, because an ordinary
	// apply would drop it too.
	isOurStart := slices.Equal(old.managersOfOrdinals(), []string{fieldOwner})

	switch {
	case desired.Spec.Ordinals.Start == nil && oldStart != 0 && !isOurStart:
		return fmt.Errorf("the new one would start at the ordinal 0 instead of %d: set ordinals.start", oldStart)
	case scaledByOthers:
		return fmt.Errorf("the new one would have 1 replica instead of %d: set the number of replicas", *old.Spec.Replicas)
	case !equality.Semantic.DeepEqual(desired.Spec.Selector, old.Spec.Selector):
		return errors.New("the selector cannot change: undo the change")
	case desired.Spec.Service != old.Spec.Service:
		return errors.New("the serviceName cannot change, because the pods would keep their DNS names: undo the change")
	case len(desired.Spec.Templates) != len(old.Spec.Templates):
		return fmt.Errorf("claim templates cannot be added or removed, but %s: undo the change", TemplateChanges(old, desired))
	}

	for _, template := range desired.Spec.Templates {
		name := template.Metadata.Name
		oldTemplate := old.template(name)
		if oldTemplate.Metadata.Name != name || len(template.changedSpecFields(oldTemplate)) > 0 {
			return fmt.Errorf("only the size of the claim template %s can change, but %s: undo the change%s",
				name, TemplateChanges(old, desired), adviceForClass(oldTemplate, template))
		}
	}
	return nil
}

// adviceForClass returns a second way out if a claim template's storage class has changed, because
// undoing that change may restore a typo.
func adviceForClass(old, desired PVCFields) string {
	if old.Metadata.Name != desired.Metadata.Name || ptr.Equal(old.Spec.StorageClassName, desired.Spec.StorageClassName) {
		return ""
	}

	cause := "they have no storage class"
	if class := ptr.Deref(old.Spec.StorageClassName, ""); class != "" {
		cause = fmt.Sprintf("the storage class %q is wrong", class)
	}
	return "; or, if its PVCs were never bound because " + cause +
		", delete the StatefulSet with --cascade=orphan, and then those PVCs and their pods"
}
