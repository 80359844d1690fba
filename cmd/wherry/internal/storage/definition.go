// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/util/retry"
)

var definitions = schema.GroupVersionResource{Group: "apiextensions.k8s.io", Version: "v1", Resource: "customresourcedefinitions"}

// A definition holds the fields of a CustomResourceDefinition that a migration needs.
type definition struct {
	metav1.ObjectMeta `json:"metadata"`
	Spec              struct {
		Group string `json:"group"`
		Names struct {
			Kind   string `json:"kind"`
			Plural string `json:"plural"`
		} `json:"names"`
		Versions []definedVersion `json:"versions"`
	} `json:"spec"`
	Status definitionStatus `json:"status"`
}

type definitionStatus struct {
	StoredVersions []string `json:"storedVersions"`

	// Conditions are untyped so that writing them back preserves fields of newer API servers.
	Conditions []map[string]any `json:"conditions"`
}

type definedVersion struct {
	Name       string `json:"name"`
	Served     bool   `json:"served"`
	Storage    bool   `json:"storage"`
	Deprecated bool   `json:"deprecated"`
}

func (d *definition) versionsWith(wanted func(definedVersion) bool) (names []string) {
	for _, v := range d.Spec.Versions {
		if wanted(v) {
			names = append(names, v.Name)
		}
	}
	return names
}

func (d *definition) versions() []string {
	return d.versionsWith(func(definedVersion) bool { return true })
}

func (d *definition) servedVersions() []string {
	return d.versionsWith(func(v definedVersion) bool { return v.Served })
}

// storageVersion returns the storage version. The API server ensures that there is exactly one.
func (d *definition) storageVersion() string {
	return d.versionsWith(func(v definedVersion) bool { return v.Storage })[0]
}

// isOld reports whether version has been removed from the CRD or is being phased out. A version
// other than the storage version is old if it is not served, is deprecated, or is in
// storedVersions.
func (d *definition) isOld(version string) bool {
	current := d.versionsWith(func(v definedVersion) bool {
		if v.Storage {
			return true
		}
		return v.Served && !v.Deprecated && !slices.Contains(d.Status.StoredVersions, v.Name)
	})
	return !slices.Contains(current, version)
}

// namesOld reports whether apiVersion, such as "example.com/v1alpha1", belongs to the CRD's group
// and names a version that is old according to isOld.
func (d *definition) namesOld(apiVersion string) bool {
	gv, err := schema.ParseGroupVersion(apiVersion)
	return err == nil && gv.Group == d.Spec.Group && d.isOld(gv.Version)
}

func (d *definition) resource(version string) schema.GroupVersionResource {
	return schema.GroupVersionResource{Group: d.Spec.Group, Version: version, Resource: d.Spec.Names.Plural}
}

func (d *definition) storageAPIVersion() string { return d.Spec.Group + "/" + d.storageVersion() }

func (m *migration) readDefinition(ctx context.Context) (*definition, error) {
	obj, err := m.objects.Resource(definitions).Get(ctx, m.CRD, metav1.GetOptions{})
	if apierrors.IsNotFound(err) {
		return nil, fmt.Errorf("the cluster at %s has no CRD %s: check the name with kubectl get crds, and the kubeconfig", m.host, m.CRD)
	}
	if err != nil {
		return nil, fmt.Errorf("read the CRD %s: %w", m.CRD, err)
	}

	var d definition
	return &d, runtime.DefaultUnstructuredConverter.FromUnstructured(obj.Object, &d)
}

// setStoredVersions removes all versions but the storage version from status.storedVersions, which
// allows them to be deleted from the CRD.
//
// It fails if the CRD's spec has changed since the migration began. The storage version may have
// been switched and switched back, and objects written in between would be stored in another
// version.
func (m *migration) setStoredVersions(ctx context.Context) error {
	return m.editStatus(ctx, func(crd *definition) error {
		if crd.UID != m.crd.UID || crd.Generation != m.crd.Generation {
			return fmt.Errorf("the CRD %s was changed during the migration, so storedVersions was not updated: run the command again", m.CRD)
		}
		crd.Status.StoredVersions = []string{crd.storageVersion()}
		return nil
	})
}

// editStatus reads the CRD, calls edit on it and writes its status back. It retries on a conflict.
func (m *migration) editStatus(ctx context.Context, edit func(*definition) error) error {
	return retry.RetryOnConflict(retry.DefaultBackoff, func() error {
		crd, err := m.readDefinition(ctx)
		if err != nil {
			return err
		}
		if err := edit(crd); err != nil {
			return err
		}

		// The resourceVersion makes the patch fail if the CRD has changed since the read.
		patch, err := json.Marshal(map[string]any{"metadata": changes{ResourceVersion: crd.ResourceVersion}, "status": crd.Status})
		if err != nil {
			return err
		}
		if _, err := m.objects.Resource(definitions).Patch(ctx, m.CRD, types.MergePatchType, patch, patchOptions, "status"); err != nil {
			return fmt.Errorf("write the status of the CRD %s: %w", m.CRD, err)
		}
		return nil
	})
}
