// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/dynamic"
)

const (
	// pollPeriod is the time between two looks at a StorageVersionMigration.
	pollPeriod = 250 * time.Millisecond
	// cleanupLimit is the time to withdraw one.
	cleanupLimit = 15 * time.Second
)

// migratorVersions are those of storagemigration.k8s.io with the same fields, newest first. The alpha version had others.
var migratorVersions = []string{"v1", "v1beta1"}

// A migrator is the part of a migration that Kubernetes' storage version migrator does.
type migrator struct{ *migration }

// ask has Kubernetes' storage version migrator store the objects, and reports whether it did. If not, it prints the reason.
func (m migrator) ask(ctx context.Context) bool {
	err := m.request(ctx)
	if err != nil && ctx.Err() == nil {
		m.say("Going on without Kubernetes' storage version migrator: %v.", err)
	}
	return err == nil
}

func (m migrator) request(ctx context.Context) error {
	// The migrator would wait in silence for objects that cannot be read.
	count := 0
	if err := m.eachObject(ctx, m.crd.resource(m.crd.storageVersion()), func(*metav1.PartialObjectMetadata) error { count++; return nil }); err != nil {
		return err
	}
	if count == 0 {
		return errors.New("there are no objects")
	}
	for _, version := range migratorVersions {
		resource := schema.GroupVersionResource{Group: "storagemigration.k8s.io", Version: version, Resource: "storageversionmigrations"}
		requests := m.objects.Resource(resource)
		request, err := requests.Create(ctx, &unstructured.Unstructured{Object: map[string]any{
			"apiVersion": resource.GroupVersion().String(), "kind": "StorageVersionMigration",
			"metadata": map[string]any{"generateName": m.crd.Spec.Names.Plural + "-"},
			"spec":     map[string]any{"resource": map[string]any{"group": m.crd.Spec.Group, "resource": m.crd.Spec.Names.Plural}},
		}}, metav1.CreateOptions{FieldManager: fieldManager})
		if apierrors.IsNotFound(err) {
			continue
		}
		if err != nil {
			return err
		}
		m.say("Objects: %d. Waiting for Kubernetes' storage version migrator (StorageVersionMigration %s).", count, request.GetName())
		err = m.await(ctx, requests, request.GetName())
		m.withdraw(ctx, requests, request.GetName())
		return err
	}
	return errors.New("the server does not have it")
}

// migratorStatus is the status of a StorageVersionMigration.
type migratorStatus struct {
	Conditions []metav1.Condition `json:"conditions"`
	// ResourceVersion is the state that the migrator's cache must reach before it begins.
	ResourceVersion string `json:"resourceVersion"`
}

func (s migratorStatus) is(condition string) bool {
	return meta.IsStatusConditionTrue(s.Conditions, condition)
}

func (s migratorStatus) message(condition string) string {
	return meta.FindStatusCondition(s.Conditions, condition).Message
}

func readStatus(ctx context.Context, requests dynamic.ResourceInterface, name string) (migratorStatus, error) {
	var request struct {
		Status migratorStatus `json:"status"`
	}
	obj, err := requests.Get(ctx, name, metav1.GetOptions{})
	if err == nil {
		err = runtime.DefaultUnstructuredConverter.FromUnstructured(obj.Object, &request)
	}
	return request.Status, err
}

// await returns nil when a StorageVersionMigration has succeeded.
func (m migrator) await(ctx context.Context, requests dynamic.ResourceInterface, name string) error {
	woken := false
	for start := time.Now(); time.Since(start) < m.Timeout/2; {
		status, err := readStatus(ctx, requests, name)
		switch {
		case err != nil:
			return err
		case status.is("Succeeded"):
			m.say("The migrator has stored every object.")
			return nil
		case status.is("Failed"):
			return fmt.Errorf("it failed: %s", status.message("Failed"))
		case status.is("Running") && strings.Contains(status.message("Running"), "transient error"): // it would try for ever, and name no object
			return errors.New(status.message("Running"))
		case status.ResourceVersion == "" && time.Since(start) > m.MigratorStart:
			return fmt.Errorf("it has not begun after %v", m.MigratorStart)
		case status.ResourceVersion != "" && !woken:
			if err := m.keepStoredVersions(ctx); err != nil {
				return err
			}
			if err := m.wake(ctx); err != nil {
				return err
			}
			woken = true
		}
		m.progress("Still waiting for the migrator, after %v.", time.Since(start).Round(time.Second))
		if err := sleep(ctx, pollPeriod); err != nil {
			return err
		}
	}
	return fmt.Errorf("it has not finished after %v", m.Timeout/2)
}

// wake stores one object. The migrator waits until its cache has seen a newer state than that of its start. If no object
// changes, that takes more than a minute.
func (m migrator) wake(ctx context.Context) error {
	resource, written := m.crd.resource(m.crd.storageVersion()), errors.New("written")
	err := m.eachObject(ctx, resource, func(obj *metav1.PartialObjectMetadata) error {
		now, err := m.metadata.Resource(resource).Namespace(obj.Namespace).Patch(ctx, obj.Name, types.MergePatchType, []byte("{}"), patchOptions)
		if apierrors.IsNotFound(err) || err == nil && now.ResourceVersion != obj.ResourceVersion {
			return written
		}
		return err
	})
	if errors.Is(err, written) {
		return nil
	}
	return err
}

// keepStoredVersions takes status.storedVersions out of the migrator's hands, and puts back what it has removed there. The migrator of
// Kubernetes 1.37 removes the old versions even if it has failed, but only while the CRD has the condition that it sets at its start.
func (m migrator) keepStoredVersions(ctx context.Context) error {
	return m.editStatus(ctx, func(now *definition) error {
		now.Status.Conditions = slices.DeleteFunc(now.Status.Conditions, func(c map[string]any) bool { return c["type"] == "StorageMigrating" })
		for _, version := range slices.Backward(m.crd.Status.StoredVersions) {
			if slices.Contains(now.versions(), version) && !slices.Contains(now.Status.StoredVersions, version) {
				now.Status.StoredVersions = slices.Insert(now.Status.StoredVersions, 0, version)
			}
		}
		return nil
	})
}

// withdraw deletes a StorageVersionMigration, also after Ctrl-C: an unfinished one would hold up later ones.
func (m migrator) withdraw(ctx context.Context, requests dynamic.ResourceInterface, name string) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), cleanupLimit)
	defer cancel()
	if err := requests.Delete(ctx, name, metav1.DeleteOptions{}); err != nil && !apierrors.IsNotFound(err) {
		m.say("Warning: delete the StorageVersionMigration %s yourself: %v.", name, err)
	}
	if err := m.keepStoredVersions(ctx); err != nil {
		m.say("Warning: do not trust storedVersions until this command has succeeded: %v.", err)
	}
}
