// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package histories compares keep.Children.Apply with what Create and Update do on the same server,
// for generated histories of one child. The server runs without controllers, so that only the test
// writes.
//
// A history has three writes, of which one may be an edit by hand or the Update of an old release.
// The server judges three properties:
//
//  1. If Apply returns nil, the child equals what Create of the last object gives.
//  2. If an Update would reach that object, Apply neither stalls nor deletes the child.
//  3. One more Apply writes nothing.
//
// To test another field or kind, add its alternatives to testdata/fields.yaml. There are no
// recorded results, but accepted_test.go lists the known differences.
//
// A failure prints the smallest history that shows it. To repeat it, run this in the folder test,
// with the same -seed and -histories as before:
//
//	go test ./integration/histories -args -seed=1 -histories=2 -kinds=Service
package histories

import (
	"encoding/json"
	"io"
	"os"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	utiljson "k8s.io/apimachinery/pkg/util/json"
	"k8s.io/client-go/kubernetes/scheme"
	"k8s.io/client-go/rest"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/log/zap"
	"github.com/wherry-dev/wherry/test/envtest"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

// live reads from and writes to the API server, without a cache.
var live client.Client

func TestMain(m *testing.M) {
	ctrl.SetLogger(zap.New(zap.WriteTo(io.Discard)))
	version := schema.GroupVersion{Group: "example.com", Version: "v1"}
	scheme.Scheme.AddKnownTypes(version, &Widget{})
	metav1.AddToGroupVersion(scheme.Scheme, version)
	env := &envtest.Environment{
		CRDDirectoryPaths:  []string{"testdata/crd"},
		WithoutControllers: []string{"all"},
	}
	os.Exit(harness.Run(m, env, func(admin *rest.Config) (err error) {
		admin.QPS = -1
		live, err = client.New(admin, client.Options{Scheme: scheme.Scheme})
		return err
	}))
}

// Widget has the shapes that Go types of custom kinds have: values, pointers, maps, lists, an
// embedded struct, and free JSON.
type Widget struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata,omitempty"`
	Spec              struct {
		Common    `json:",inline"`
		Image     string                      `json:"image,omitempty"`
		Enabled   *bool                       `json:"enabled,omitempty"`
		Class     string                      `json:"class,omitempty"`
		Args      []string                    `json:"args"`
		Options   map[string]string           `json:"options,omitempty"`
		Resources corev1.ResourceRequirements `json:"resources,omitempty"`
		Config    *runtime.RawExtension       `json:"config,omitempty"`
		Backup    *struct {
			Keep   int    `json:"keep,omitempty"`
			Bucket string `json:"bucket,omitempty"`
			Volume string `json:"volume,omitempty"`
		} `json:"backup,omitempty"`
		Logging struct {
			Level string `json:"level,omitempty"`
		} `json:"logging,omitempty"`
		Routes []struct {
			Name    string            `json:"name"`
			Weight  int               `json:"weight,omitempty"`
			Headers map[string]string `json:"headers,omitempty"`
		} `json:"routes,omitempty"`
	} `json:"spec,omitempty"`
}

// Common is embedded in the spec of a Widget, whose own field Image hides the one here.
type Common struct {
	Image string `json:"image,omitempty"`
	Size  int    `json:"size,omitempty"`
}

func (w *Widget) DeepCopyObject() runtime.Object { return convertViaJSON(w, &Widget{}) }

// must returns value, or panics if there is an error.
func must[T any](value T, err error) T {
	panicOnError(err)
	return value
}

// panicOnError stands in for t.Fatal, which the goroutines that run histories must not call.
func panicOnError(err error) {
	if err != nil {
		panic(err)
	}
}

func toJSON(value any) string { return string(must(json.Marshal(value))) }

// convertViaJSON fills to with the JSON of from.
func convertViaJSON[T any](from any, to T) T {
	panicOnError(utiljson.Unmarshal([]byte(toJSON(from)), to))
	return to
}
