// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
)

func TestWithMigrator(t *testing.T) {
	s := startServer(t, "--cluster")
	t.Run("whole way", func(t *testing.T) { wholeWay(newKind(t, s), "The migrator has rewritten every object") })
	t.Run("refusal", func(t *testing.T) { refusal(newKind(t, s), http.StatusForbidden) })
	t.Run("endless retries", func(t *testing.T) { refusal(newKind(t, s), http.StatusInternalServerError) })
	t.Run("busy kind", func(t *testing.T) { failureOfAQuickMigrator(newKind(t, s)) })
}

// Without --cluster, the server has the migrator's API, but nobody runs the migrator.
func TestAlone(t *testing.T) {
	s := startServer(t)
	t.Run("whole way", func(t *testing.T) { wholeWay(newKind(t, s), "it has not started") })
	t.Run("refusal", func(t *testing.T) { refusal(newKind(t, s), http.StatusNotFound) })
	for name, test := range map[string]func(*kind){
		"no api": withoutAPI, "conversion": failedConversion, "pages": pages, "other writers": otherWriters,
		"storage changes": storageChanges, "after removal": afterRemoval, "bad input": badInput,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel() // the server makes the first write of each CRD wait
			test(newKind(t, s))
		})
	}
}

func (k *kind) wantSuccess(before func(*http.Request), text string) {
	k.t.Helper()
	if said, err := k.migrate(before); err != nil || !strings.Contains(said, text) {
		k.t.Fatalf("got %v, want success with %q", err, text)
	}
}

func (k *kind) wantFailure(before func(*http.Request), text string) {
	k.t.Helper()
	if _, err := k.migrate(before); err == nil || !strings.Contains(err.Error(), text) {
		k.t.Fatalf("got %v, want an error with %q", err, text)
	}
}

func wholeWay(k *kind, how string) {
	t, ctx := k.t, k.t.Context()
	k.create("a", "b", "c")
	owner, err := k.applyBackup("v1alpha1", "a", `{"name":"a","dropped":"later"}`)
	must(t, err)
	for _, version := range []string{"v1alpha1", "v1"} { // one manager with an entry for each version
		_, err = k.in(version).Patch(ctx, "a", types.MergePatchType, fmt.Appendf(nil, `{"spec":{%q:"x"}}`, version), metav1.PatchOptions{FieldManager: "editor"})
		must(t, err)
	}
	children := k.client.Resource(schema.GroupVersionResource{Version: "v1", Resource: "configmaps"}).Namespace("default")
	_, err = k.apply(children, "user", "child", fmt.Sprintf(`{"apiVersion":"v1","kind":"ConfigMap","metadata":{"name":"child",
		"ownerReferences":[{"apiVersion":%q,"kind":"Backup","name":"a","uid":%q}]}}`, owner.GetAPIVersion(), owner.GetUID()))
	must(t, err)
	k.define("v1", "v1alpha1")
	k.wantSuccess(nil, how)
	k.wantSuccess(nil, "owner references to an old version: 0")
	k.wantAfterRemoval("a", "b", "c")

	for _, field := range []string{"v1alpha1", "v1"} {
		if _, err := k.applyBackup("v1", "a", fmt.Sprintf(`{%q:"y"}`, field)); err == nil || !strings.Contains(err.Error(), `conflict with "editor"`) {
			t.Errorf("apply of another manager's field %s: %v", field, err)
		}
	}
	got, err := k.applyBackup("v1", "a", `{"name":"a"}`)
	must(t, err)
	if spec := fmt.Sprint(got.Object["spec"]); spec != "map[name:a v1:x v1alpha1:x]" {
		t.Errorf("after an apply without one field, the spec is %s", spec)
	}
	must(t, k.in("v1").Delete(ctx, "a", metav1.DeleteOptions{}))
	eventually(t, func() error { return gone(ctx, children, "child") })
	left, err := k.client.Resource(schema.GroupVersionResource{Group: "storagemigration.k8s.io", Version: "v1", Resource: "storageversionmigrations"}).List(ctx, metav1.ListOptions{})
	if err != nil || len(left.Items) > 0 {
		t.Errorf("requests to the migrator: %v, %v", left, err)
	}
}

// refuseB has a webhook refuse the object b, until allowed is set.
func (k *kind) refuseB(code int) (allowed *atomic.Bool) {
	allowed = &atomic.Bool{}
	hook := serveWebhook(k.t, func(r review) map[string]any {
		return map[string]any{"allowed": r.Name != "b" || allowed.Load(), "status": map[string]any{"code": code, "message": "not today"}}
	})
	hooks := k.client.Resource(schema.GroupVersionResource{Group: "admissionregistration.k8s.io", Version: "v1", Resource: "validatingwebhookconfigurations"})
	_, err := k.apply(hooks, "test", k.group, fmt.Sprintf(`{"apiVersion":"admissionregistration.k8s.io/v1","kind":"ValidatingWebhookConfiguration",
		"metadata":{"name":%q},"webhooks":[{"name":%[1]q,"sideEffects":"None","admissionReviewVersions":["v1"],"clientConfig":%s,
		"rules":[{"apiGroups":[%[1]q],"apiVersions":["v1"],"resources":["backups"],"operations":["UPDATE"]}]}]}`, k.group, hook))
	must(k.t, err)
	eventually(k.t, func() error {
		if _, err := k.in("v1").Patch(k.t.Context(), "b", types.MergePatchType, []byte("{}"), metav1.PatchOptions{DryRun: []string{metav1.DryRunAll}}); err == nil {
			return errors.New("the webhook is not called yet")
		}
		return nil
	})
	return allowed
}

// If others write objects, the migrator begins by itself, and may fail before the command has looked.
func failureOfAQuickMigrator(k *kind) {
	k.create("a", "b")
	k.define("v1", "v1alpha1")
	k.refuseB(http.StatusForbidden)
	writes := 0
	k.wantFailure(func(r *http.Request) {
		if r.Method != http.MethodGet || !strings.Contains(r.URL.Path, "/storageversionmigrations/") {
			return
		}
		eventually(k.t, func() error {
			writes++
			_, err := k.applyBackup("v1", "a", fmt.Sprintf(`{"writes":"%d"}`, writes))
			must(k.t, err)
			crd, err := k.client.Resource(definitions).Get(k.t.Context(), "backups."+k.group, metav1.GetOptions{})
			if err == nil && !strings.Contains(fmt.Sprint(crd.Object["status"]), "MigrationFailed") {
				return errors.New("the migrator has not failed")
			}
			return err
		})
	}, "default/b: admission webhook")
	k.wantStored("v1alpha1", "v1")
}

func refusal(k *kind, code int) {
	k.create("a", "b", "c")
	k.define("v1", "v1alpha1")
	allowed := k.refuseB(code)
	k.wantFailure(nil, "default/b: admission webhook")
	k.wantStored("v1alpha1", "v1")
	allowed.Store(true)
	k.wantSuccess(nil, "storedVersions is [v1].")
	k.wantAfterRemoval("a", "b", "c")
}

func withoutAPI(k *kind) {
	k.create("a")
	k.define("v1", "v1alpha1")
	k.wantSuccess(func(r *http.Request) {
		r.URL.Path = strings.Replace(r.URL.Path, "/storagemigration.k8s.io/v1/", "/storagemigration.k8s.io/v0/", 1)
	}, "the API server does not support it")
	k.wantAfterRemoval("a")
}

func failedConversion(k *kind) {
	k.create("a", "b", "c")
	hook := serveWebhook(k.t, func(r review) map[string]any {
		for _, obj := range r.Objects {
			if name, _, _ := unstructured.NestedString(obj, "spec", "name"); name == "b" && strings.HasSuffix(r.DesiredAPIVersion, "/v1") {
				return map[string]any{"result": map[string]any{"status": "Failure", "message": "unknown field"}}
			}
			obj["apiVersion"] = r.DesiredAPIVersion
		}
		return map[string]any{"result": map[string]any{"status": "Success"}, "convertedObjects": r.Objects}
	})
	k.conversion = `{"strategy":"Webhook","webhook":{"conversionReviewVersions":["v1"],"clientConfig":` + hook + `}}`
	k.define("v1", "v1alpha1")
	k.wantFailure(nil, "default/b: ")
	k.wantStored("v1alpha1", "v1")
}

func pages(k *kind) {
	names := []string{"a", "b", "c", "d", "e"}
	k.create(names...)
	k.define("v1", "v1alpha1")
	k.wantSuccess(func(r *http.Request) { r.URL.RawQuery = strings.Replace(r.URL.RawQuery, "limit=500", "limit=2", 1) }, "Objects rewritten: 5")
	k.wantAfterRemoval(names...)
}

func otherWriters(k *kind) {
	k.create("a", "b", "c")
	k.define("v1", "v1alpha1")
	k.wantSuccess(beforePatch("a", func() {
		_, err := k.applyBackup("v1alpha1", "a", `{"name":"changed"}`)
		must(k.t, errors.Join(err, k.in("v1").Delete(k.t.Context(), "b", metav1.DeleteOptions{})))
	}), "Objects rewritten: 2")
	k.wantAfterRemoval("changed", "c")
}

func storageChanges(k *kind) {
	k.create("a", "b")
	k.define("v1", "v1alpha1")
	k.wantFailure(beforePatch("b", func() {
		k.define("v1alpha1", "v1")
		_, err := k.applyBackup("v1", "a", `{"name":"stored as v1alpha1"}`)
		must(k.t, err)
		k.define("v1", "v1alpha1")
	}), "was changed during the migration")
	k.wantStored("v1alpha1", "v1")
}

// A client may write in the old version between the migration and the removal.
func afterRemoval(k *kind) {
	k.define("v1", "v1alpha1")
	k.wantSuccess(nil, "there are no objects")
	k.create("a")
	k.wantAfterRemoval("a")
	_, before := k.applyBackup("v1", "a", `{"name":"b"}`)
	k.t.Log("an apply with managed fields of a removed version:", before)
	k.wantSuccess(nil, "Objects rewritten: 1")
	_, err := k.applyBackup("v1", "a", `{"name":"b"}`)
	must(k.t, err)
}

func badInput(k *kind) {
	k.define("v1", "v1alpha1")
	crd := "backups." + k.group
	for want, o := range map[string]Options{
		"has no CRD":               {CRD: "backups.example.org", Timeout: time.Minute},
		"deploy the project first": {CRD: crd, Version: "v2", Timeout: time.Minute},
		"a longer --timeout":       {CRD: crd, Timeout: 100 * time.Millisecond, Settle: time.Minute},
	} {
		if _, err := Migrate(k.t.Context(), io.Discard, k.config, o); err == nil || !strings.Contains(err.Error(), want) {
			k.t.Errorf("got %v, want %q", err, want)
		}
	}
	k.wantStored("v1alpha1", "v1")
}
