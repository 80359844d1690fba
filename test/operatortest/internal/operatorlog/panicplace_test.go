// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package operatorlog

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

// frame returns the two lines that Go prints for a call.
func frame(function, place string) string {
	return function + "(...)\n\t" + place + " +0x1d\n"
}

// The place of a panic is the innermost call in the project's own code, because the user cannot fix
// a library.
func TestPanicPlace(t *testing.T) {
	project := filepath.ToSlash(t.TempDir())
	harness.Must(t, os.WriteFile(filepath.Join(project, "go.mod"), []byte("module example.com/shop\n"), 0o600))

	library := frame("k8s.io/resource.MustParse", "/modules/resource/quantity.go:10")
	vendored := frame("k8s.io/resource.MustParse", project+"/vendor/k8s.io/resource/quantity.go:10")
	similarModule := frame("example.com/shopping/cart.Add", "/modules/shopping/cart/cart.go:20")
	reconciler := frame("example.com/shop/controller.Reconcile", project+"/controller/shop.go:30")
	rootPackage := frame("example.com/shop.(*Reconciler).Reconcile", project+"/shop.go:35")
	main := frame("main.run", project+"/cmd/main.go:40")

	tests := []struct {
		name  string
		stack string
		want  string
	}{
		{name: "innermost call in the project", stack: reconciler + main, want: "controller/shop.go:30"},
		{name: "caller of a library", stack: library + reconciler, want: "controller/shop.go:30"},
		{name: "caller of a vendored library", stack: vendored + reconciler, want: "controller/shop.go:30"},
		{name: "caller of a module with a similar path", stack: similarModule + reconciler, want: "controller/shop.go:30"},
		{name: "root package of the module", stack: library + rootPackage + main, want: "shop.go:35"},
		{name: "package main", stack: library + main, want: "cmd/main.go:40"},
		{name: "no call in the project", stack: library + similarModule, want: "/modules/resource/quantity.go:10"},
		{name: "no stack trace", stack: "", want: "see the operator's log"},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			expect.Equal(t, "place", panicPlace(project, test.stack), test.want)
		})
	}
}

// The functions of a module called k8s start with "k8s.", and so do those of the k8s.io modules.
func TestModuleDoesNotClaimALongerImportPath(t *testing.T) {
	project := filepath.ToSlash(t.TempDir())
	harness.Must(t, os.WriteFile(filepath.Join(project, "go.mod"), []byte("module k8s\n"), 0o600))
	library := frame("k8s.io/resource.MustParse", "/modules/resource/quantity.go:10")
	rootPackage := frame("k8s.Reconcile", project+"/shop.go:35")

	expect.Equal(t, "place", panicPlace(project, library+rootPackage), "shop.go:35")
}
