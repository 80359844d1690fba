// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package apiutil

import (
	"reflect"
	"strings"
	"testing"

	"github.com/go-logr/logr/funcr"
	"k8s.io/apimachinery/pkg/runtime"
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
	if len(lines) != 1 || !strings.Contains(lines[0], "AddToScheme") || !strings.Contains(lines[0], "wherry/client/apiutil") {
		t.Errorf("logged %q, want the advice once", lines)
	}
}

// apiPackages must match client-go's scheme.
func TestAPIPackagesAgreeWithClientGo(t *testing.T) {
	paths := map[string]bool{}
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
