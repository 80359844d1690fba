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

// definition is what a migration reads of a CustomResourceDefinition.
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
	// Conditions are written back, so they keep the fields of newer API servers.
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

// storageVersion returns the one version that the API server requires to be stored.
func (d *definition) storageVersion() string {
	return d.versionsWith(func(v definedVersion) bool { return v.Storage })[0]
}

// isOld reports whether a version is gone or on its way out.
func (d *definition) isOld(version string) bool {
	current := d.versionsWith(func(v definedVersion) bool {
		return v.Storage || v.Served && !v.Deprecated && !slices.Contains(d.Status.StoredVersions, v.Name)
	})
	return !slices.Contains(current, version)
}

// namesOld reports whether an apiVersion is an old version of the CRD's group.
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

// setStoredVersions records that only the storage version is stored. It refuses if the spec of the CRD has changed since the start:
// even if the storage version is the same now, it may have been another in between.
func (m *migration) setStoredVersions(ctx context.Context) error {
	return m.editStatus(ctx, func(now *definition) error {
		if now.UID != m.crd.UID || now.Generation != m.crd.Generation {
			return fmt.Errorf("the CRD %s was changed during the migration, so storedVersions stays: run the command again", m.CRD)
		}
		now.Status.StoredVersions = []string{now.storageVersion()}
		return nil
	})
}

// editStatus changes the status of the newest CRD. If someone else writes in between, it begins again.
func (m *migration) editStatus(ctx context.Context, edit func(*definition) error) error {
	return retry.RetryOnConflict(retry.DefaultBackoff, func() error {
		now, err := m.readDefinition(ctx)
		if err != nil {
			return err
		}
		if err := edit(now); err != nil {
			return err
		}
		patch, err := json.Marshal(map[string]any{"metadata": changes{ResourceVersion: now.ResourceVersion}, "status": now.Status})
		if err != nil {
			return err
		}
		if _, err := m.objects.Resource(definitions).Patch(ctx, m.CRD, types.MergePatchType, patch, patchOptions, "status"); err != nil {
			return fmt.Errorf("write the status of the CRD %s: %w", m.CRD, err)
		}
		return nil
	})
}
