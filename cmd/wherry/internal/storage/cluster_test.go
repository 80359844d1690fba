// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"bufio"
	"context"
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

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func eventually(t *testing.T, check func() error) {
	t.Helper()
	for deadline := time.Now().Add(time.Minute); ; time.Sleep(50 * time.Millisecond) {
		if err := check(); err == nil || time.Now().After(deadline) {
			must(t, err)
			return
		}
	}
}

type server struct {
	config      *rest.Config
	hasMigrator bool
}

// startServer runs the embedded API server until the test ends.
func startServer(t *testing.T, flags ...string) server {
	t.Helper()
	program := os.Getenv("WHERRY_APISERVER")
	if program == "" {
		var err error
		program, err = tool.Run(t.Context(), "../../../../test", "go", "run", "./envtest/build")
		must(t, err)
	}
	kubeconfig := filepath.Join(t.TempDir(), "kubeconfig")
	cmd := exec.CommandContext(t.Context(), program, append(flags, "--storage=memory", "--exit-on-stdin-eof", "--ready-json", "--kubeconfig="+kubeconfig)...)
	cmd.Stderr = t.Output()
	_, inErr := cmd.StdinPipe()
	out, outErr := cmd.StdoutPipe()
	must(t, errors.Join(inErr, outErr, cmd.Start()))
	t.Cleanup(func() { _ = cmd.Wait() }) // the context kills it
	_, err := bufio.NewReader(out).ReadString('\n')
	must(t, err)
	config, err := clientcmd.BuildConfigFromFlags("", kubeconfig)
	must(t, err)
	config.QPS, config.WarningHandler = -1, rest.NoWarnings{}
	return server{config, slices.Contains(flags, "--cluster")}
}

// A kind is a CRD of one test, in a group of its own. It begins with the stored version v1alpha1, and v1.
type kind struct {
	t *testing.T
	server
	client dynamic.Interface
	group  string
	// conversion is that part of the CRD.
	conversion string
}

func newKind(t *testing.T, s server) *kind {
	t.Helper()
	group := strings.ToLower(strings.NewReplacer("/", ".", "_", "-").Replace(t.Name())) + ".example.com"
	k := &kind{t, s, dynamic.NewForConfigOrDie(s.config), group, `{"strategy":"None"}`}
	k.define("v1alpha1", "v1")
	return k
}

func (k *kind) apply(resource dynamic.ResourceInterface, manager, name, text string) (*unstructured.Unstructured, error) {
	return resource.Patch(k.t.Context(), name, types.ApplyPatchType, []byte(text), metav1.PatchOptions{FieldManager: manager})
}

// define gives the CRD these versions, stores the first, and waits until the server has noticed.
func (k *kind) define(versions ...string) {
	k.t.Helper()
	var entries []string
	for i, version := range versions {
		entries = append(entries, fmt.Sprintf(`{"name":%q,"served":true,"storage":%t,
			"schema":{"openAPIV3Schema":{"type":"object","properties":{"spec":{"type":"object","additionalProperties":{"type":"string"}},
			"defined":{"type":"string","default":%q}}}}}`, version, i == 0, fmt.Sprint(versions, len(k.conversion))))
	}
	_, err := k.apply(k.client.Resource(definitions), "test", "backups."+k.group, fmt.Sprintf(`{"apiVersion":"apiextensions.k8s.io/v1",
		"kind":"CustomResourceDefinition","metadata":{"name":"backups.%s"},"spec":{"group":%[1]q,"scope":"Namespaced",
		"names":{"kind":"Backup","plural":"backups"},"conversion":%s,"versions":[%s]}}`, k.group, k.conversion, strings.Join(entries, ",")))
	must(k.t, err)
	eventually(k.t, func() error { // the default shows which definition the server uses
		probe := &unstructured.Unstructured{}
		probe.SetGroupVersionKind(schema.GroupVersionKind{Group: k.group, Version: versions[0], Kind: "Backup"})
		probe.SetName("probe")
		got, err := k.in(versions[0]).Create(k.t.Context(), probe, metav1.CreateOptions{DryRun: []string{metav1.DryRunAll}})
		if err == nil && got.Object["defined"] != fmt.Sprint(versions, len(k.conversion)) {
			return errors.New("the server uses an older definition")
		}
		return err
	})
}

func (k *kind) in(version string) dynamic.ResourceInterface {
	return k.client.Resource(schema.GroupVersionResource{Group: k.group, Version: version, Resource: "backups"}).Namespace("default")
}

func (k *kind) applyBackup(version, name, spec string) (*unstructured.Unstructured, error) {
	return k.apply(k.in(version), "user", name, fmt.Sprintf(`{"apiVersion":"%s/%s","kind":"Backup","metadata":{"name":%q},"spec":%s}`, k.group, version, name, spec))
}

// create stores objects in v1alpha1, each with its name in the spec.
func (k *kind) create(names ...string) {
	k.t.Helper()
	for _, name := range names {
		_, err := k.applyBackup("v1alpha1", name, fmt.Sprintf(`{"name":%q}`, name))
		must(k.t, err)
	}
}

// migrate calls before, if it is set, ahead of each request of the migration.
func (k *kind) migrate(before func(*http.Request)) (string, error) {
	config := rest.CopyConfig(k.config)
	if before != nil {
		config.Wrap(func(next http.RoundTripper) http.RoundTripper { return hooked{before, next} })
	}
	options := Options{CRD: "backups." + k.group, Timeout: 5 * time.Minute, MigratorStart: 10 * time.Millisecond}
	if k.hasMigrator {
		options.MigratorStart = time.Minute
	}
	var said strings.Builder
	_, err := Migrate(k.t.Context(), &said, config, options)
	k.t.Log(said.String(), err)
	return said.String(), err
}

type hooked struct {
	before func(*http.Request)
	next   http.RoundTripper
}

func (h hooked) RoundTrip(r *http.Request) (*http.Response, error) {
	h.before(r)
	return h.next.RoundTrip(r)
}

// beforePatch calls do once, ahead of the first patch of an object.
func beforePatch(name string, do func()) func(*http.Request) {
	return func(r *http.Request) {
		if do != nil && r.Method == http.MethodPatch && strings.HasSuffix(r.URL.Path, "/backups/"+name) {
			do()
			do = nil
		}
	}
}

func (k *kind) wantStored(want ...string) {
	k.t.Helper()
	crd, err := k.client.Resource(definitions).Get(k.t.Context(), "backups."+k.group, metav1.GetOptions{})
	must(k.t, err)
	if got, _, _ := unstructured.NestedStringSlice(crd.Object, "status", "storedVersions"); !slices.Equal(got, want) {
		k.t.Fatalf("storedVersions is %v, want %v", got, want)
	}
	if status := fmt.Sprint(crd.Object["status"]); strings.Contains(status, "MigrationRunning") {
		k.t.Errorf("the CRD still has a running migration: %s", status)
	}
}

// wantAfterRemoval removes v1alpha1, after which the server cannot read an object that is stored in it.
func (k *kind) wantAfterRemoval(names ...string) {
	k.t.Helper()
	k.wantStored("v1")
	k.define("v1")
	list, err := k.in("v1").List(k.t.Context(), metav1.ListOptions{})
	must(k.t, err)
	var got []string
	for _, obj := range list.Items {
		name, _, _ := unstructured.NestedString(obj.Object, "spec", "name")
		got = append(got, name)
	}
	if !slices.Equal(got, names) {
		k.t.Errorf("the objects are %v, want %v", got, names)
	}
}

func gone(ctx context.Context, resource dynamic.ResourceInterface, name string) error {
	if _, err := resource.Get(ctx, name, metav1.GetOptions{}); !apierrors.IsNotFound(err) {
		return fmt.Errorf("%s is not gone: %w", name, err)
	}
	return nil
}

// review is the request of an admission or a conversion webhook.
type review struct {
	UID               string           `json:"uid"`
	Name              string           `json:"name"`
	DesiredAPIVersion string           `json:"desiredAPIVersion"`
	Objects           []map[string]any `json:"objects"`
}

// serveWebhook returns the clientConfig of a webhook.
func serveWebhook(t *testing.T, answer func(review) map[string]any) string {
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var call struct {
			metav1.TypeMeta
			Request  review         `json:"request"`
			Response map[string]any `json:"response"`
		}
		if json.NewDecoder(r.Body).Decode(&call) != nil {
			return // the server has hung up
		}
		call.Response = answer(call.Request)
		call.Response["uid"], call.Request = call.Request.UID, review{}
		w.Header().Set("Content-Type", "application/json")
		_ = json.NewEncoder(w).Encode(call)
	}))
	t.Cleanup(server.Close)
	ca := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})
	return fmt.Sprintf(`{"url":%q,"caBundle":%q}`, server.URL, base64.StdEncoding.EncodeToString(ca))
}
