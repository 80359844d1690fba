// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

//go:build operatortest

// This test runs the operator for real, and gives it invented specs. Point it at fakes of its
// outside systems first, with Args or Env in the Options. The address of a simulated pod may belong
// to a real host on your network, so cut off the network if the operator connects to its pods.
//
//	go test -tags operatortest -count=1 -v -timeout 45m ./test/operator
package operator

import (
	"bytes"
	"cmp"
	"errors"
	"io"
	"os"
	"testing"

	"github.com/wherry-dev/wherry/test/operatortest"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/yaml"
	"sigs.k8s.io/controller-runtime/pkg/client"

	api "example.org/memo/api/v1" // EDIT: the package of the sample's kind
)

const (
	sampleFile     = "../../config/samples/memo.yaml" // EDIT
	readyCondition = "Ready"                          // EDIT: "" if the kind has no conditions

	// If the sample cannot get ready in a simulated cluster, say why. The test then checks less.
	whyNeverReady = ""
)

func TestMain(m *testing.M) { operatortest.Main(m) }

func TestOperator(t *testing.T) {
	scheme := runtime.NewScheme()
	must(t, api.AddToScheme(scheme))
	options := operatortest.Options{Dir: "../..", Scheme: scheme, FailOnPanic: true}
	operator := operatortest.Start(t, options)

	var sample *unstructured.Unstructured
	for _, obj := range readSampleFile(t) {
		create(t, operator, obj)
		if sample == nil && scheme.Recognizes(obj.GroupVersionKind()) {
			sample = obj
		}
	}
	if sample == nil {
		t.Fatalf("%s has no object of a kind and version in the package api", sampleFile)
	}

	switch {
	case whyNeverReady != "":
		t.Log("The sample cannot get ready:", whyNeverReady)
	case readyCondition == "":
		t.Log("Nothing shows that the sample works: check its status with operator.Eventually.")
	default:
		operator.WaitForCondition(t, sample, readyCondition)
	}

	operator.CheckRestart(t, sample)
	operator.CheckSpecs(t, sample)
}

func readSampleFile(t *testing.T) (objects []*unstructured.Unstructured) {
	text, err := os.ReadFile(sampleFile)
	must(t, err)

	decoder := yaml.NewYAMLToJSONDecoder(bytes.NewReader(text))
	for {
		var obj *unstructured.Unstructured
		err := decoder.Decode(&obj)
		if errors.Is(err, io.EOF) {
			return objects
		}
		must(t, err)
		if obj != nil { // A document may have only comments.
			objects = append(objects, obj)
		}
	}
}

// create creates obj, and its namespace if that is missing.
func create(t *testing.T, c client.Client, obj *unstructured.Unstructured) {
	if obj.GetAPIVersion() == "v1" && obj.GetKind() == "Namespace" {
		// It may exist already, and must then get the labels from the file.
		must(t, client.IgnoreAlreadyExists(c.Create(t.Context(), obj.DeepCopy())))
		must(t, c.Patch(t.Context(), obj, client.Merge))
		return
	}

	namespace := &unstructured.Unstructured{}
	namespace.SetAPIVersion("v1")
	namespace.SetKind("Namespace")
	namespace.SetName(cmp.Or(obj.GetNamespace(), "default"))
	create(t, c, namespace)

	obj.SetNamespace(namespace.GetName())
	must(t, c.Create(t.Context(), obj))
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
