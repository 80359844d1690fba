// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package e2e tests the operator as it ships, on a real API server with a simulated node.
package e2e

import (
	"os"
	"reflect"
	"regexp"
	"testing"

	"k8s.io/apimachinery/pkg/runtime"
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
	return operatortest.Start(t, operatortest.Options{Dir: "../..", Args: args, Scheme: schemeOf(t, groups...), FailOnPanic: true})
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
	if err := yaml.UnmarshalStrict(sampleDocument(t, file, text, obj), obj); err != nil {
		t.Fatalf("config/samples/%s: %v", file, err)
	}
	return obj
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
