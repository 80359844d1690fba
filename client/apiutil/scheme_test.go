// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package apiutil

import (
	"reflect"
	"strings"
	"testing"

	"github.com/go-logr/logr/funcr"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	clientgoscheme "k8s.io/client-go/kubernetes/scheme"

	"github.com/wherry-dev/wherry/client/log"
)

type unregistered struct{ runtime.Object }

func TestUnregisteredTypeError(t *testing.T) {
	advised.Clear()
	var lines []string
	original := log.Log
	t.Cleanup(func() { log.Log = original })
	log.Log = funcr.New(func(_, line string) { lines = append(lines, line) }, funcr.Options{})
	_, _, want := DefaultScheme().ObjectKinds(&unregistered{})
	for range 2 {
		if _, err := GVKForObject(&unregistered{}, nil); !runtime.IsNotRegisteredError(err) || err.Error() != want.Error() {
			t.Errorf("got %v, want %v", err, want)
		}
	}
	if len(lines) != 1 || !strings.Contains(lines[0], "AddToScheme") || !strings.Contains(lines[0], "github.com/wherry-dev/wherry/client/apiutil") {
		t.Errorf("logged %q, want the advice once", lines)
	}
}

// apiPackages must match client-go's scheme.
func TestAPIPackagesAgreeWithClientGo(t *testing.T) {
	// The table also serves k8s.io/api v0.38, which adds this package.
	paths := map[string]bool{apiRoot + "authorization/v1alpha1": true}
	for gvk, typ := range clientgoscheme.Scheme.AllKnownTypes() {
		if !strings.HasPrefix(typ.PkgPath(), apiRoot) {
			continue
		}
		paths[typ.PkgPath()] = true
		if got, ok := apiPackageKind(typ); !ok || got != gvk {
			t.Errorf("%s.%s: got %v (%v), client-go has %v", typ.PkgPath(), typ.Name(), got, ok, gvk)
		}
	}
	rows := 0
	for _, p := range apiPackages {
		for version := range strings.FieldsSeq(p.versions) {
			rows++
			if path := apiRoot + p.folder + "/" + version; !paths[path] {
				t.Errorf("%s is in the table but not in client-go's scheme", path)
			}
		}
	}
	if rows != len(paths) || rows == 0 {
		t.Errorf("table has %d packages, client-go %d", rows, len(paths))
	}
	if _, ok := apiPackageKind(reflect.TypeFor[strings.Builder]()); ok {
		t.Error("found a kind for a type of another module")
	}
}

func TestOnlyListedPackagesAndVersionsAreBuiltIn(t *testing.T) {
	for _, path := range []string{"apps/v1", "k8s.io/api/apps", "k8s.io/api/apps/v1beta", "k8s.io/api/admission/v1"} {
		if gv, ok := apiPackageVersion(path); ok {
			t.Errorf("%s has the version %v", path, gv)
		}
	}
	for version, want := range map[string]bool{"v1": true, "v1beta2": true, "v1beta": false, "v2": false} {
		if SpeaksProtobuf(schema.GroupVersionKind{Group: "apps", Version: version, Kind: "Deployment"}) != want {
			t.Errorf("apps/%s speaks protobuf: %t", version, !want)
		}
	}
}

func TestSchemeForKnowsWhatAWatchSends(t *testing.T) {
	empty, kind := runtime.NewScheme(), widgetKind.WithVersion("v1")
	for _, want := range []schema.GroupVersionKind{kind, kind.GroupVersion().WithKind("WatchEvent"), {Version: "v1", Kind: "WatchEvent"}} {
		if !SchemeFor(&corev1.Pod{}, kind, empty).Recognizes(want) {
			t.Errorf("%v is unknown", want)
		}
	}
	if SchemeFor(&metav1.PartialObjectMetadata{}, kind, empty) != empty {
		t.Error("a metadata object has got a scheme of its own")
	}
}
