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
	// pollPeriod is how often the status of a StorageVersionMigration is read.
	pollPeriod = 250 * time.Millisecond

	// cleanupLimit is the timeout for cleaning up after a StorageVersionMigration.
	cleanupLimit = 15 * time.Second
)

// migratorVersions are the supported versions of storagemigration.k8s.io, newest first. The alpha
// version is left out because its fields differ.
var migratorVersions = []string{"v1", "v1beta1"}

// A migrator delegates the rewriting of objects to Kubernetes' storage version migrator. That is a
// controller in the cluster, which rewrites all objects of a resource when a
// StorageVersionMigration object asks it to.
type migrator struct{ *migration }

// ask asks Kubernetes' migrator to rewrite all objects, and reports whether it succeeded. If not,
// ask prints the reason, and the caller must rewrite the objects itself.
func (m migrator) ask(ctx context.Context) bool {
	err := m.request(ctx)
	if err != nil && ctx.Err() == nil {
		m.say("Continuing without Kubernetes' storage version migrator: %v.", err)
	}
	return err == nil
}

// request creates a StorageVersionMigration, waits for its result, and deletes it again. If the
// migrator reports success, request double-checks that with confirm.
func (m migrator) request(ctx context.Context) error {
	// List the objects first, because the migrator would hang silently if they cannot be read.
	before := map[types.UID]string{} // the resourceVersion of each object
	if err := m.eachObject(ctx, m.crd.resource(m.crd.storageVersion()), func(obj *metav1.PartialObjectMetadata) error {
		before[obj.UID] = obj.ResourceVersion
		return nil
	}); err != nil {
		return err
	}
	if len(before) == 0 {
		return errors.New("there are no objects")
	}

	for _, version := range migratorVersions {
		resource := schema.GroupVersionResource{Group: "storagemigration.k8s.io", Version: version, Resource: "storageversionmigrations"}
		requests := m.objects.Resource(resource)
		request, err := requests.Create(ctx, &unstructured.Unstructured{Object: map[string]any{
			"apiVersion": resource.GroupVersion().String(),
			"kind":       "StorageVersionMigration",
			"metadata":   map[string]any{"generateName": m.crd.Spec.Names.Plural + "-"},
			"spec":       map[string]any{"resource": map[string]any{"group": m.crd.Spec.Group, "resource": m.crd.Spec.Names.Plural}},
		}}, metav1.CreateOptions{FieldManager: fieldManager})
		if apierrors.IsNotFound(err) {
			continue // the server does not serve this version of the API
		}
		if err != nil {
			return err
		}

		m.say("Objects: %d. Waiting for Kubernetes' storage version migrator (StorageVersionMigration %s).", len(before), request.GetName())
		err = m.await(ctx, requests, request.GetName())
		m.withdraw(ctx, requests, request.GetName())
		if err != nil {
			return err
		}
		return m.confirm(ctx, before)
	}
	return errors.New("the API server does not support it")
}

// confirm makes sure that the migrator has not skipped any object. before holds each object's
// resourceVersion from before the migration, and confirm patches the objects that still have it.
//
// Usually these objects simply needed no migration. However, the migrator also skips an object if a
// webhook denies the write with a status code that looks like a concurrent update or a deletion.
// Patching the object again brings that error to light.
func (m migrator) confirm(ctx context.Context, before map[types.UID]string) error {
	err := m.eachObject(ctx, m.crd.resource(m.crd.storageVersion()), func(obj *metav1.PartialObjectMetadata) error {
		if obj.ResourceVersion != before[obj.UID] {
			return nil
		}
		_, err := m.sendEmptyPatch(ctx, obj)
		return err
	})
	if err != nil {
		return err
	}

	m.say("The migrator has rewritten every object.")
	return nil
}

// sendEmptyPatch makes the server store obj in the storage version. It reports whether the object
// has been written or deleted since it was read.
func (m migrator) sendEmptyPatch(ctx context.Context, obj *metav1.PartialObjectMetadata) (changed bool, err error) {
	client := m.metadata.Resource(m.crd.resource(m.crd.storageVersion())).Namespace(obj.Namespace)
	result, err := client.Patch(ctx, obj.Name, types.MergePatchType, []byte("{}"), patchOptions)
	if err == nil {
		return result.ResourceVersion != obj.ResourceVersion, nil
	}

	// A webhook can also return NotFound, so read the object to confirm that it is gone.
	if apierrors.IsNotFound(err) {
		if _, readErr := client.Get(ctx, obj.Name, metav1.GetOptions{}); apierrors.IsNotFound(readErr) {
			return true, nil
		}
	}
	return false, err
}

// migratorStatus is the status of a StorageVersionMigration.
type migratorStatus struct {
	Conditions []metav1.Condition `json:"conditions"`

	// ResourceVersion is the version that the migrator's cache must reach before it rewrites
	// objects. It is empty until the migrator has picked up the request.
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

// await polls a StorageVersionMigration until it has succeeded. It gives up after half of the
// timeout, which leaves time to rewrite the objects without the migrator.
func (m migrator) await(ctx context.Context, requests dynamic.ResourceInterface, name string) error {
	woken := false
	start := time.Now()
	for time.Since(start) < m.Timeout/2 {
		status, err := readStatus(ctx, requests, name)
		switch {
		case err != nil:
			return err
		case status.is("Succeeded"):
			return nil
		case status.is("Failed"):
			return fmt.Errorf("it failed: %s", status.message("Failed"))
		case status.is("Running") && strings.Contains(status.message("Running"), "transient error"):
			// The migrator would retry forever without naming the failing object.
			return errors.New(status.message("Running"))
		case status.ResourceVersion == "" && time.Since(start) > m.MigratorStart:
			return fmt.Errorf("it has not started after %v", m.MigratorStart)
		case status.ResourceVersion != "" && !woken:
			// The migrator has just picked up the request.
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

// wake saves the migrator a long delay at its start. Before it rewrites anything, the migrator
// waits for its cache to see a resourceVersion newer than the one it started with, which takes more
// than a minute if no object changes. wake therefore sends empty patches until one of them changes
// an object.
func (m migrator) wake(ctx context.Context) error {
	resource, errWritten := m.crd.resource(m.crd.storageVersion()), errors.New("written")
	err := m.eachObject(ctx, resource, func(obj *metav1.PartialObjectMetadata) error {
		changed, err := m.sendEmptyPatch(ctx, obj)
		if changed {
			return errWritten // stop iterating: a write or a deletion has produced an event
		}
		return err
	})
	if errors.Is(err, errWritten) {
		return nil
	}
	return err
}

// keepStoredVersions stops the migrator from editing status.storedVersions, and restores any
// versions that it has already removed.
//
// In Kubernetes 1.37, the migrator removes the old versions even when it fails. However, it does so
// only while the CRD has the StorageMigrating condition, so removing the condition prevents this.
func (m migrator) keepStoredVersions(ctx context.Context) error {
	return m.editStatus(ctx, func(crd *definition) error {
		crd.Status.Conditions = slices.DeleteFunc(crd.Status.Conditions, func(c map[string]any) bool {
			return c["type"] == "StorageMigrating"
		})

		for _, version := range slices.Backward(m.crd.Status.StoredVersions) {
			if slices.Contains(crd.versions(), version) && !slices.Contains(crd.Status.StoredVersions, version) {
				crd.Status.StoredVersions = slices.Insert(crd.Status.StoredVersions, 0, version)
			}
		}
		return nil
	})
}

// withdraw deletes a StorageVersionMigration and restores storedVersions. It does so even after
// Ctrl-C, because an unfinished migration would block later ones.
func (m migrator) withdraw(ctx context.Context, requests dynamic.ResourceInterface, name string) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), cleanupLimit)
	defer cancel()

	if err := requests.Delete(ctx, name, metav1.DeleteOptions{}); err != nil {
		// A webhook can also return NotFound, so read the request to confirm that it is gone.
		if _, readErr := requests.Get(ctx, name, metav1.GetOptions{}); !apierrors.IsNotFound(readErr) {
			m.say("Warning: delete the StorageVersionMigration %s yourself: %v.", name, err)
		}
	}
	if err := m.keepStoredVersions(ctx); err != nil {
		m.say("Warning: do not trust storedVersions until this command has succeeded: %v.", err)
	}
}
