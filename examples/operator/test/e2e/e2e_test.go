// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package e2e tests the operator as it ships, on a real API server with a simulated node.
package e2e

import (
	"os"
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

// readSample fills obj from a file in config/samples, and returns it.
func readSample[T client.Object](t *testing.T, file string, obj T) T {
	t.Helper()
	text, err := os.ReadFile("../../config/samples/" + file)
	must(t, err)
	obj.SetNamespace("default")
	must(t, yaml.UnmarshalStrict(text, obj))
	return obj
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
