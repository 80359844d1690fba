// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package e2e tests the operator as it ships, on a real API server with a simulated node.
package e2e

import (
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/serializer/json"
	"sigs.k8s.io/yaml"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/test/operatortest"
)

func TestMain(m *testing.M) { operatortest.Main(m) } // lists the markers and schemes that all tests found missing

// start installs the manifests in a new cluster, and runs the operator under its role. The test can use the types of the API groups.
func start(t *testing.T, groups ...func(*runtime.Scheme) error) *operatortest.Operator {
	t.Helper()
	return startWith(t, nil, groups...)
}

// startWith gives the operator more arguments, such as the address of a fake.
func startWith(t *testing.T, args []string, groups ...func(*runtime.Scheme) error) *operatortest.Operator {
	t.Helper()
	return operatortest.Start(t, operatortest.Options{
		Dir:         "../..",
		Args:        args,
		Release:     os.Getenv("UPGRADE_FROM"), // set by TestUpgradeFromTag
		Scheme:      schemeOf(t, groups...),
		FailOnPanic: true,
		WaitTimeout: 30 * time.Second, // for Eventually and the Wait methods
	})
}

func schemeOf(t *testing.T, groups ...func(*runtime.Scheme) error) *runtime.Scheme {
	t.Helper()
	scheme := runtime.NewScheme()
	for _, add := range groups {
		must(t, add(scheme))
	}
	return scheme
}

// readSample fills obj from the first object of its kind in a file of config/samples, and returns it.
func readSample[T client.Object](t *testing.T, file string, obj T) T {
	t.Helper()
	text, err := os.ReadFile("../../config/samples/" + file)
	must(t, err)
	obj.SetNamespace("default")

	// Like the API server, this decoder rejects Replicas for replicas, and a number for a string.
	strictYAML := json.SerializerOptions{Yaml: true, Strict: true}
	decoder := json.NewSerializerWithOptions(json.DefaultMetaFactory, nil, runtime.NewScheme(), strictYAML)
	if _, _, err := decoder.Decode(sampleDocument(t, file, text, obj), nil, obj); err != nil {
		t.Fatalf("config/samples/%s: error unmarshaling the object: %v", file, err)
	}

	// The client ignores the apiVersion of a typed object, so only kubectl would notice a wrong one.
	apiVersion := obj.GetObjectKind().GroupVersionKind().GroupVersion().String()
	served := servedAPIVersions(t, reflect.TypeOf(obj).Elem())
	if apiVersion != "" && len(served) > 0 && !slices.Contains(served, apiVersion) {
		t.Fatalf("config/samples/%s has the apiVersion %s, want %s", file, apiVersion, strings.Join(served, " or "))
	}
	return obj
}

// servedAPIVersions returns the API versions in which the project's CRDs serve a kind. It returns
// nil for a type of another project, which may have the same name as one of yours.
func servedAPIVersions(t *testing.T, kind reflect.Type) (apiVersions []string) {
	t.Helper()
	type definition struct {
		Spec struct {
			Group    string
			Names    struct{ Kind string }
			Versions []struct {
				Name   string
				Served bool
			}
		}
	}

	thisPackage := reflect.TypeFor[definition]().PkgPath()
	module, _, _ := strings.Cut(thisPackage, "/test/e2e")
	if !strings.HasPrefix(kind.PkgPath(), module+"/") {
		return nil
	}

	files, err := filepath.Glob("../../config/crd/bases/*.yaml")
	must(t, err)
	for _, file := range files {
		text, err := os.ReadFile(file)
		must(t, err)
		var crd definition
		if err := yaml.Unmarshal(text, &crd); err != nil {
			t.Fatalf("%s: %v", file, err)
		}

		for _, version := range crd.Spec.Versions {
			if crd.Spec.Names.Kind == kind.Name() && version.Served {
				apiVersions = append(apiVersions, crd.Spec.Group+"/"+version.Name)
			}
		}
	}
	return apiVersions
}

// sampleDocument returns the first YAML document that has the kind of obj, or names no kind.
func sampleDocument(t *testing.T, file string, text []byte, obj client.Object) []byte {
	t.Helper()
	kind := reflect.TypeOf(obj).Elem().Name()
	if kind == "Unstructured" || kind == "PartialObjectMetadata" {
		kind = obj.GetObjectKind().GroupVersionKind().Kind // without one, any kind fits
	}

	for _, document := range regexp.MustCompile(`(?m)^---\s`).Split(string(text), -1) {
		var head *struct{ Kind string } // nil for an empty document
		if err := yaml.Unmarshal([]byte(document), &head); err != nil {
			t.Fatalf("config/samples/%s: %v", file, err)
		}
		if head != nil && (head.Kind == kind || head.Kind == "" || kind == "") {
			return []byte(document)
		}
	}
	t.Fatalf("config/samples/%s has no object of the kind %s. Save it as UTF-8, with a line --- between its objects: "+
		"a List, joined JSON and UTF-16 are not split into objects", file, kind)
	return nil
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
