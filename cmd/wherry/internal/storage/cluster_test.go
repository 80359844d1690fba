// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"bufio"
	"encoding/base64"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"

	"github.com/wherry-dev/wherry/cmd/wherry/internal/tool"
)

// This file has the fixture for the migration tests: a real API server, and a CRD for each test.

var dryRun = []string{metav1.DryRunAll}

type server struct {
	config      *rest.Config
	hasMigrator bool // whether Kubernetes' storage version migrator runs
}

// startServer runs the embedded API server until the test ends.
func startServer(t *testing.T, flags ...string) server {
	t.Helper()
	if os.Getenv("WHERRY_STOCK_MINOR") != "" {
		t.Skip("always starts the embedded server, which make test-stock does not test")
	}
	program := os.Getenv("WHERRY_APISERVER")
	if program == "" {
		var err error
		program, err = tool.Run(t.Context(), "../../../../test", "go", "run", "./envtest/build")
		must(t, err)
	}

	kubeconfig := filepath.Join(t.TempDir(), "kubeconfig")
	flags = append(flags, "--storage=memory", "--exit-on-stdin-eof", "--ready-json", "--kubeconfig="+kubeconfig)
	cmd := exec.CommandContext(t.Context(), program, flags...)
	cmd.Stderr = t.Output()
	_, stdinErr := cmd.StdinPipe() // stays open while the test runs
	stdout, stdoutErr := cmd.StdoutPipe()
	must(t, errors.Join(stdinErr, stdoutErr, cmd.Start()))
	t.Cleanup(func() { _ = cmd.Wait() }) // the context kills it

	// The server prints one line when it is ready.
	_, err := bufio.NewReader(stdout).ReadString('\n')
	must(t, err)
	config, err := clientcmd.BuildConfigFromFlags("", kubeconfig)
	must(t, err)
	config.QPS, config.WarningHandler = -1, rest.NoWarnings{}
	return server{config: config, hasMigrator: slices.Contains(flags, "--cluster")}
}

// A fixture is one test's CRD for the kind Backup, in an API group that is named after the test.
type fixture struct {
	server
	t          *testing.T
	client     dynamic.Interface
	group      string
	crdName    string
	conversion string // the CRD's spec.conversion, as JSON
}

// newFixture creates a CRD that stores v1alpha1 and also serves v1.
func newFixture(t *testing.T, s server) *fixture {
	t.Helper()
	group := strings.ToLower(strings.NewReplacer("/", ".", "_", "-", "#", "-").Replace(t.Name())) + ".example.com"
	f := &fixture{
		server:     s,
		t:          t,
		client:     dynamic.NewForConfigOrDie(s.config),
		group:      group,
		crdName:    "backups." + group,
		conversion: `{"strategy":"None"}`,
	}
	f.setVersions("v1alpha1", "v1")
	return f
}

func (f *fixture) resource(group, version, plural string) dynamic.NamespaceableResourceInterface {
	return f.client.Resource(schema.GroupVersionResource{Group: group, Version: version, Resource: plural})
}

func (f *fixture) backups(version string) dynamic.ResourceInterface {
	return f.resource(f.group, version, "backups").Namespace("default")
}

// apply sends a manifest with server-side apply, as the field manager "user".
func (f *fixture) apply(resource dynamic.ResourceInterface, name, manifest string) (*unstructured.Unstructured, error) {
	options := metav1.PatchOptions{FieldManager: "user"}
	return resource.Patch(f.t.Context(), name, types.ApplyPatchType, []byte(manifest), options)
}

// setVersions gives the CRD exactly these versions, and waits until the server uses them.
func (f *fixture) setVersions(storageVersion string, others ...string) {
	f.t.Helper()
	// The default of the field "marker" reveals which definition has handled a request.
	marker := fmt.Sprint(storageVersion, others, len(f.conversion))
	var versions []string
	for _, version := range append([]string{storageVersion}, others...) {
		versions = append(versions, fmt.Sprintf(`{
			"name": %q, "served": true, "storage": %t,
			"schema": {"openAPIV3Schema": {"type": "object", "properties": {
				"spec": {"type": "object", "additionalProperties": {"type": "string"}},
				"marker": {"type": "string", "default": %q}
			}}}
		}`, version, version == storageVersion, marker))
	}
	_, err := f.apply(f.client.Resource(definitions), f.crdName, `{
		"apiVersion": "apiextensions.k8s.io/v1", "kind": "CustomResourceDefinition",
		"metadata": {"name": "`+f.crdName+`"},
		"spec": {
			"group": "`+f.group+`", "scope": "Namespaced",
			"names": {"kind": "Backup", "plural": "backups"},
			"conversion": `+f.conversion+`,
			"versions": [`+strings.Join(versions, ",")+`]
		}
	}`)
	must(f.t, err)

	probe := &unstructured.Unstructured{}
	probe.SetGroupVersionKind(schema.GroupVersionKind{Group: f.group, Version: storageVersion, Kind: "Backup"})
	probe.SetName("probe")
	eventually(f.t, func() error {
		got, err := f.backups(storageVersion).Create(f.t.Context(), probe, metav1.CreateOptions{DryRun: dryRun})
		if err == nil && got.Object["marker"] != marker {
			return errors.New("the server uses an older definition")
		}
		return err
	})
}

// switchStorageToV1 makes v1 the storage version, and keeps serving v1alpha1.
func (f *fixture) switchStorageToV1() {
	f.t.Helper()
	f.setVersions("v1", "v1alpha1")
}

func (f *fixture) applyBackup(version, name, spec string) (*unstructured.Unstructured, error) {
	const manifest = `{"apiVersion": "%s/%s", "kind": "Backup", "metadata": {"name": %q}, "spec": %s}`
	return f.apply(f.backups(version), name, fmt.Sprintf(manifest, f.group, version, name, spec))
}

// createBackups applies objects in v1alpha1. Each repeats its name in spec.name.
func (f *fixture) createBackups(names ...string) {
	f.t.Helper()
	for _, name := range names {
		_, err := f.applyBackup("v1alpha1", name, fmt.Sprintf(`{"name":%q}`, name))
		must(f.t, err)
	}
}

// A requestHook is called before each request of a migration, and may change the request.
type requestHook func(*http.Request)

type hookedTransport struct {
	hook requestHook
	next http.RoundTripper
}

func (h hookedTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	h.hook(r)
	return h.next.RoundTrip(r)
}

// beforeFirstPatchOf returns a hook that calls action just before the named Backup is rewritten.
func beforeFirstPatchOf(name string, action func()) requestHook {
	called := false
	return func(r *http.Request) {
		if !called && r.Method == http.MethodPatch && strings.HasSuffix(r.URL.Path, "/backups/"+name) {
			action()
			called = true
		}
	}
}

// migrate runs Migrate for the CRD, and returns its output.
func (f *fixture) migrate(hooks ...requestHook) (string, error) {
	config := rest.CopyConfig(f.config)
	for _, hook := range hooks {
		config.Wrap(func(next http.RoundTripper) http.RoundTripper { return hookedTransport{hook, next} })
	}
	options := Options{CRD: f.crdName, Timeout: 5 * time.Minute, MigratorStart: 10 * time.Millisecond}
	if f.hasMigrator {
		options.MigratorStart = time.Minute
	}

	var output strings.Builder
	_, err := Migrate(f.t.Context(), &output, config, options)
	f.t.Log(output.String(), err)
	return output.String(), err
}

func (f *fixture) migrateAndWantOutput(want string, hooks ...requestHook) {
	f.t.Helper()
	output, err := f.migrate(hooks...)
	must(f.t, err)
	if !strings.Contains(output, want) {
		f.t.Fatalf("Migrate printed %q, want it to contain %q", output, want)
	}
}

func (f *fixture) migrateAndWantError(want string, hooks ...requestHook) {
	f.t.Helper()
	_, err := f.migrate(hooks...)
	wantErrorContains(f.t, "Migrate", err, want)
}

// wantStoredVersions checks the CRD's status.storedVersions, and that no migration is still running.
func (f *fixture) wantStoredVersions(want ...string) {
	f.t.Helper()
	crd, err := f.client.Resource(definitions).Get(f.t.Context(), f.crdName, metav1.GetOptions{})
	must(f.t, err)

	got, _, _ := unstructured.NestedStringSlice(crd.Object, "status", "storedVersions")
	if !slices.Equal(got, want) {
		f.t.Fatalf("storedVersions = %v, want %v", got, want)
	}
	if status := fmt.Sprint(crd.Object["status"]); strings.Contains(status, "MigrationRunning") {
		f.t.Errorf("the CRD still has a running migration: %s", status)
	}
}

// removeOldVersion removes v1alpha1. An object that is still stored in it becomes unreadable.
func (f *fixture) removeOldVersion() {
	f.t.Helper()
	f.wantStoredVersions("v1")
	f.setVersions("v1")
}

// wantReadable lists all Backups, and checks their spec.name.
func (f *fixture) wantReadable(want ...string) {
	f.t.Helper()
	list, err := f.backups("v1").List(f.t.Context(), metav1.ListOptions{})
	must(f.t, err)

	var got []string
	for _, obj := range list.Items {
		name, _, _ := unstructured.NestedString(obj.Object, "spec", "name")
		got = append(got, name)
	}
	if !slices.Equal(got, want) {
		f.t.Errorf("spec.name of the Backups = %v, want %v", got, want)
	}
}

func (f *fixture) waitUntilDeleted(resource dynamic.ResourceInterface, name string) {
	f.t.Helper()
	eventually(f.t, func() error {
		if _, err := resource.Get(f.t.Context(), name, metav1.GetOptions{}); !apierrors.IsNotFound(err) {
			return fmt.Errorf("%s is not deleted: %w", name, err)
		}
		return nil
	})
}

// denyUpdatesOf installs a webhook that rejects updates of one Backup until allow is called.
func (f *fixture) denyUpdatesOf(name string, statusCode int) (allow func()) {
	var allowed atomic.Bool
	clientConfig := serveWebhook(f.t, func(r webhookRequest) webhookResponse {
		return webhookResponse{
			Allowed: r.Name != name || allowed.Load(),
			Status:  &metav1.Status{Code: int32(statusCode), Message: "not today"},
		}
	})
	webhooks := f.resource("admissionregistration.k8s.io", "v1", "validatingwebhookconfigurations")
	_, err := f.apply(webhooks, f.group, `{
		"apiVersion": "admissionregistration.k8s.io/v1", "kind": "ValidatingWebhookConfiguration",
		"metadata": {"name": "`+f.group+`"},
		"webhooks": [{
			"name": "`+f.group+`", "sideEffects": "None", "admissionReviewVersions": ["v1"],
			"clientConfig": `+clientConfig+`,
			"rules": [{
				"apiGroups": ["`+f.group+`"], "apiVersions": ["v1"],
				"resources": ["backups"], "operations": ["UPDATE"]
			}]
		}]
	}`)
	must(f.t, err)

	eventually(f.t, func() error {
		options := metav1.PatchOptions{DryRun: dryRun}
		_, err := f.backups("v1").Patch(f.t.Context(), name, types.MergePatchType, []byte("{}"), options)
		if err == nil {
			return errors.New("the webhook is not called yet")
		}
		return nil
	})
	return func() { allowed.Store(true) }
}

// webhookRequest has the fields that the tests need from admission and conversion requests.
type webhookRequest struct {
	UID               string           `json:"uid"`
	Name              string           `json:"name"`
	DesiredAPIVersion string           `json:"desiredAPIVersion"`
	Objects           []map[string]any `json:"objects"`
}

type webhookResponse struct {
	UID string `json:"uid"`
	// For admission.
	Allowed bool           `json:"allowed,omitempty"`
	Status  *metav1.Status `json:"status,omitempty"`
	// For conversion.
	Result           *metav1.Status   `json:"result,omitempty"`
	ConvertedObjects []map[string]any `json:"convertedObjects,omitempty"`
}

// serveWebhook runs an admission or conversion webhook, and returns its clientConfig as JSON.
func serveWebhook(t *testing.T, respond func(webhookRequest) webhookResponse) string {
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var review struct {
			metav1.TypeMeta
			Request  webhookRequest  `json:"request"`
			Response webhookResponse `json:"response"`
		}
		if json.NewDecoder(r.Body).Decode(&review) != nil {
			return // the API server has closed the connection
		}

		review.Response = respond(review.Request)
		review.Response.UID = review.Request.UID
		review.Request = webhookRequest{}
		w.Header().Set("Content-Type", "application/json")
		_ = json.NewEncoder(w).Encode(review)
	}))
	t.Cleanup(server.Close)

	ca := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})
	return fmt.Sprintf(`{"url":%q,"caBundle":%q}`, server.URL, base64.StdEncoding.EncodeToString(ca))
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func wantErrorContains(t *testing.T, what string, err error, want string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), want) {
		t.Fatalf("%s: got error %v, want one containing %q", what, err, want)
	}
}

// eventually repeats check until it returns nil, and fails the test after a minute.
func eventually(t *testing.T, check func() error) {
	t.Helper()
	deadline := time.Now().Add(time.Minute)
	for err := check(); err != nil; err = check() {
		if time.Now().After(deadline) {
			t.Fatal(err)
		}
		time.Sleep(50 * time.Millisecond)
	}
}
