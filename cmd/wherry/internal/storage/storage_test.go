// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
)

// Each scenario has its own CRD, which stores v1alpha1 at first, and migrates it to v1. After a
// success, all objects must be readable without v1alpha1. After a failure, storedVersions must still
// list v1alpha1, which keeps users from removing it.

// With --cluster, Kubernetes' storage version migrator rewrites the objects.
func TestWithMigrator(t *testing.T) {
	s := startServer(t, "--cluster")
	t.Run("full migration", func(t *testing.T) {
		testFullMigration(newFixture(t, s), "The migrator has rewritten every object")
	})
	t.Run("denied update", func(t *testing.T) { testDeniedUpdate(newFixture(t, s), http.StatusForbidden) })
	t.Run("endless retries", func(t *testing.T) { // the migrator never gives up on this status
		testDeniedUpdate(newFixture(t, s), http.StatusInternalServerError)
	})
	t.Run("early failure", func(t *testing.T) { testMigratorFailsEarly(newFixture(t, s)) })
	t.Run("skipped as deleted", func(t *testing.T) { testSkippedObject(newFixture(t, s), http.StatusNotFound) })
	t.Run("skipped as updated", func(t *testing.T) { testSkippedObject(newFixture(t, s), http.StatusConflict) })
	t.Run("failed cleanup", func(t *testing.T) { testFailedCleanup(newFixture(t, s)) })
}

// Without --cluster, the server has the migrator's API but not its controller, so Migrate rewrites
// the objects itself.
func TestWithoutMigrator(t *testing.T) {
	s := startServer(t)
	t.Run("full migration", func(t *testing.T) { testFullMigration(newFixture(t, s), "it has not started") })
	t.Run("denied update", func(t *testing.T) { // a webhook's 404 does not mean that the object is gone
		testDeniedUpdate(newFixture(t, s), http.StatusNotFound)
	})
	for name, scenario := range map[string]func(*fixture){
		"no api":          testServerWithoutMigratorAPI,
		"conversion":      testFailedConversion,
		"pages":           testPaginatedList,
		"other writers":   testConcurrentWrites,
		"storage changes": testStorageVersionChanges,
		"after removal":   testRepeatAfterRemoval,
		"bad input":       testInvalidOptions,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel() // the server delays the first write to each new CRD
			scenario(newFixture(t, s))
		})
	}
}

// Managed fields and owner references also name a version. Both must work after its removal.
func testFullMigration(f *fixture, wantOutput string) {
	t, ctx := f.t, f.t.Context()
	f.createBackups("a", "b", "c")
	owner, err := f.applyBackup("v1alpha1", "a", `{"name":"a","dropped":"later"}`)
	must(t, err)

	// A second field manager sets spec.v1alpha1 through v1alpha1, and spec.v1 through v1.
	asEditor := metav1.PatchOptions{FieldManager: "editor"}
	for _, version := range []string{"v1alpha1", "v1"} {
		patch := fmt.Appendf(nil, `{"spec":{%q:"x"}}`, version)
		_, err = f.backups(version).Patch(ctx, "a", types.MergePatchType, patch, asEditor)
		must(t, err)
	}

	// A dependent refers to its owner in v1alpha1.
	configMaps := f.resource("", "v1", "configmaps").Namespace("default")
	_, err = f.apply(configMaps, "child", fmt.Sprintf(`{
		"apiVersion": "v1", "kind": "ConfigMap",
		"metadata": {
			"name": "child",
			"ownerReferences": [{"apiVersion": %q, "kind": "Backup", "name": "a", "uid": %q}]
		}
	}`, owner.GetAPIVersion(), owner.GetUID()))
	must(t, err)

	f.switchStorageToV1()
	f.migrateAndWantOutput(wantOutput)
	f.migrateAndWantOutput("owner references to an old version: 0") // the first run has updated it
	f.removeOldVersion()
	f.wantReadable("a", "b", "c")

	// The editor still owns both of its fields.
	for _, field := range []string{"v1alpha1", "v1"} {
		_, err := f.applyBackup("v1", "a", fmt.Sprintf(`{%q:"y"}`, field))
		wantErrorContains(t, "applying spec."+field, err, `conflict with "editor"`)
	}

	// The user still owns spec.dropped, so an apply without it removes it.
	applied, err := f.applyBackup("v1", "a", `{"name":"a"}`)
	must(t, err)
	spec, _, err := unstructured.NestedStringMap(applied.Object, "spec")
	must(t, err)
	if want := map[string]string{"name": "a", "v1": "x", "v1alpha1": "x"}; !maps.Equal(spec, want) {
		t.Errorf("spec = %v, want %v", spec, want)
	}

	// The garbage collector still deletes the dependent with its owner.
	must(t, f.backups("v1").Delete(ctx, "a", metav1.DeleteOptions{}))
	f.waitUntilDeleted(configMaps, "child")

	requests, err := f.resource("storagemigration.k8s.io", "v1", "storageversionmigrations").List(ctx, metav1.ListOptions{})
	must(t, err)
	if len(requests.Items) > 0 {
		t.Errorf("StorageVersionMigrations = %v, want none left behind", requests.Items)
	}
}

// If others write objects, the migrator begins by itself, and may fail before Migrate first reads its
// status. That failure must not be missed.
func testMigratorFailsEarly(f *fixture) {
	f.createBackups("a", "b")
	f.switchStorageToV1()
	f.denyUpdatesOf("b", http.StatusForbidden)

	writes := 0
	writeAndCheckForFailure := func() error {
		writes++
		_, err := f.applyBackup("v1", "a", fmt.Sprintf(`{"writes":"%d"}`, writes))
		must(f.t, err)
		crd, err := f.client.Resource(definitions).Get(f.t.Context(), f.crdName, metav1.GetOptions{})
		if err == nil && !strings.Contains(fmt.Sprint(crd.Object["status"]), "MigrationFailed") {
			return errors.New("the migrator has not failed")
		}
		return err
	}
	delayStatusReads := func(r *http.Request) {
		if r.Method == http.MethodGet && strings.Contains(r.URL.Path, "/storageversionmigrations/") {
			eventually(f.t, writeAndCheckForFailure)
		}
	}

	f.migrateAndWantError("default/b: admission webhook", delayStatusReads)

	f.wantStoredVersions("v1alpha1", "v1")
}

// The error names the object that a webhook has denied, and the migration can be repeated.
func testDeniedUpdate(f *fixture, statusCode int) {
	f.createBackups("a", "b", "c")
	f.switchStorageToV1()
	allowUpdates := f.denyUpdatesOf("b", statusCode)

	f.migrateAndWantError("default/b: admission webhook")
	f.wantStoredVersions("v1alpha1", "v1")

	allowUpdates()
	f.migrateAndWantOutput("storedVersions is [v1].")
	f.removeOldVersion()
	f.wantReadable("a", "b", "c")
}

// The migrator skips an object after some status codes, although a webhook can deny with any code.
func testSkippedObject(f *fixture, statusCode int) {
	f.createBackups("a")
	_, err := f.applyBackup("v1", "b", `{"name":"b"}`) // its managed fields need no patch
	must(f.t, err)
	f.switchStorageToV1()
	f.denyUpdatesOf("b", statusCode)

	f.migrateAndWantError("default/b: admission webhook")

	f.wantStoredVersions("v1alpha1", "v1")
}

// A StorageVersionMigration that is left behind causes a warning, even if the answer was NotFound.
func testFailedCleanup(f *fixture) {
	f.createBackups("a")
	f.switchStorageToV1()
	answerNotFound := func(r *http.Request) {
		if r.Method == http.MethodDelete {
			r.URL.Path += "-missing"
		}
	}

	f.migrateAndWantOutput("Warning: delete the StorageVersionMigration", answerNotFound)
}

func testServerWithoutMigratorAPI(f *fixture) {
	f.createBackups("a")
	f.switchStorageToV1()
	hideAPI := func(r *http.Request) { // v0 does not exist, so the server answers 404
		r.URL.Path = strings.Replace(r.URL.Path, "/storagemigration.k8s.io/v1/", "/storagemigration.k8s.io/v0/", 1)
	}

	f.migrateAndWantOutput("the API server does not support it", hideAPI)

	f.removeOldVersion()
	f.wantReadable("a")
}

// The error names the one object that cannot be converted to v1.
func testFailedConversion(f *fixture) {
	f.createBackups("a", "b", "c")
	clientConfig := serveWebhook(f.t, func(r webhookRequest) webhookResponse {
		for _, obj := range r.Objects {
			name, _, _ := unstructured.NestedString(obj, "spec", "name")
			if name == "b" && strings.HasSuffix(r.DesiredAPIVersion, "/v1") {
				return webhookResponse{Result: &metav1.Status{Status: "Failure", Message: "unknown field"}}
			}
			obj["apiVersion"] = r.DesiredAPIVersion
		}
		return webhookResponse{Result: &metav1.Status{Status: "Success"}, ConvertedObjects: r.Objects}
	})
	f.conversion = `{
		"strategy": "Webhook",
		"webhook": {"conversionReviewVersions": ["v1"], "clientConfig": ` + clientConfig + `}
	}`
	f.switchStorageToV1()

	f.migrateAndWantError("default/b: ")

	f.wantStoredVersions("v1alpha1", "v1")
}

func testPaginatedList(f *fixture) {
	f.createBackups("a", "b", "c", "d", "e")
	f.switchStorageToV1()
	shrinkPages := func(r *http.Request) {
		r.URL.RawQuery = strings.Replace(r.URL.RawQuery, "limit=500", "limit=2", 1)
	}

	f.migrateAndWantOutput("Objects rewritten: 5", shrinkPages)

	f.removeOldVersion()
	f.wantReadable("a", "b", "c", "d", "e")
}

// A migration reverts neither an update nor a deletion that happens after it has listed the objects.
func testConcurrentWrites(f *fixture) {
	f.createBackups("a", "b", "c")
	f.switchStorageToV1()
	updateAndDelete := beforeFirstPatchOf("a", func() {
		_, err := f.applyBackup("v1alpha1", "a", `{"name":"changed"}`)
		must(f.t, err)
		must(f.t, f.backups("v1").Delete(f.t.Context(), "b", metav1.DeleteOptions{}))
	})

	f.migrateAndWantOutput("Objects rewritten: 2", updateAndDelete)

	f.removeOldVersion()
	f.wantReadable("changed", "c")
}

// During even a brief rollback of the CRD, a migrated object can be stored in the old version again.
func testStorageVersionChanges(f *fixture) {
	f.createBackups("a", "b")
	f.switchStorageToV1()
	rollBackBriefly := beforeFirstPatchOf("b", func() {
		f.setVersions("v1alpha1", "v1")
		_, err := f.applyBackup("v1", "a", `{"name":"stored as v1alpha1"}`)
		must(f.t, err)
		f.switchStorageToV1()
	})

	f.migrateAndWantError("was changed during the migration", rollBackBriefly)

	f.wantStoredVersions("v1alpha1", "v1")
}

// A client may write through v1alpha1 between the migration and the removal. Its managed fields then
// name a version that no longer exists. A second migration repairs them.
func testRepeatAfterRemoval(f *fixture) {
	f.switchStorageToV1()
	f.migrateAndWantOutput("there are no objects")
	f.createBackups("a")
	f.removeOldVersion()
	f.wantReadable("a")
	_, err := f.applyBackup("v1", "a", `{"name":"b"}`)
	f.t.Log("result of an apply before the repair:", err) // that is up to Kubernetes

	f.migrateAndWantOutput("Objects rewritten: 1")

	_, err = f.applyBackup("v1", "a", `{"name":"b"}`)
	must(f.t, err)
}

func testInvalidOptions(f *fixture) {
	f.switchStorageToV1()

	for wantErr, options := range map[string]Options{
		"has no CRD":               {CRD: "backups.example.org", Timeout: time.Minute},
		"deploy the project first": {CRD: f.crdName, Version: "v2", Timeout: time.Minute},
		"a longer --timeout":       {CRD: f.crdName, Timeout: 100 * time.Millisecond, Settle: time.Minute},
	} {
		_, err := Migrate(f.t.Context(), io.Discard, f.config, options)
		wantErrorContains(f.t, fmt.Sprintf("Migrate with %+v", options), err, wantErr)
	}

	f.wantStoredVersions("v1alpha1", "v1")
}
