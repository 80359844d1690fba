// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package gosource

import (
	"cmp"
	"strings"
	"testing"
)

// An editCase is the source of a.go without its first two lines, "package p" and a blank one. It
// expects either a part of the edited file, or the start of an error.
type editCase struct{ source, wantPart, wantErr string }

func (tc editCase) run(t *testing.T, edit func(*File) error) {
	t.Helper()
	file, err := Parse("a.go", []byte("package p\n\n"+tc.source))
	if err != nil {
		t.Fatal(err)
	}

	err = edit(file)

	if tc.wantErr != "" {
		if err == nil || !strings.HasPrefix(err.Error(), tc.wantErr) {
			t.Errorf("got error %v, want it to begin with %q", err, tc.wantErr)
		}
		return
	}
	if err != nil {
		t.Fatalf("the edit failed: %v", err)
	}
	if got := string(file.Bytes()); !strings.Contains(got, tc.wantPart) {
		t.Errorf("edited file:\n%s\nwant it to contain:\n%s", got, tc.wantPart)
	}
}

// InsertAtMarker adapts a snippet to the user's code: "mgr" becomes the variable that holds the
// manager, and "api" the name of the import. In the cases, MARK stands for the scaffold marker.
func TestASnippetGetsTheNamesOfTheProgram(t *testing.T) {
	snippet := Snippet{
		Code:    "if err := api.Setup(mgr); err != nil {\n\treturn err\n}\n",
		Imports: map[string]string{"api": "a.io/m/api"},
	}
	for _, cases := range []map[string]editCase{managerCases, importCases, placementCases} {
		for name, tc := range cases {
			t.Run(name, func(t *testing.T) {
				tc.source = strings.Replace(tc.source, "MARK", "// +kubebuilder:scaffold:builder", 1)
				tc.run(t, func(f *File) error { return snippet.InsertAtMarker(f, "builder") })
			})
		}
	}
}

var managerCases = map[string]editCase{
	"result of NewManager": {
		source:   "func f() error {\n\tm, _ := ctrl.NewManager()\n\tMARK\n}\n",
		wantPart: "\tif err := api.Setup(m); err != nil {\n\t\treturn err\n\t}\n\t//",
	},
	"parameter of type Manager": {
		source:   "func f(operator ctrl.Manager) error {\n\tMARK\n}\n",
		wantPart: "Setup(operator)",
	},
	"argument of SetupWithManager": {
		source:   "func (a *app) f() error {\n\tr.SetupWithManager(a.mgr)\n\tMARK\n}\n",
		wantPart: "Setup(a.mgr)",
	},
	"receiver of a manager's method": {
		source:   "func f() error {\n\tm := build()\n\tMARK\n\tm.AddHealthzCheck()\n}\n",
		wantPart: "Setup(m)",
	},
	"variable named mgr": {
		source:   "func f() error {\n\tmgr := build()\n\tMARK\n}\n",
		wantPart: "Setup(mgr)",
	},
	"manager in an inner block is ignored": {
		source:   "func f(mgr Manager) error {\n\t{\n\t\tm := newManager()\n\t}\n\tMARK\n}",
		wantPart: "Setup(mgr)",
	},
	"the name mgr outweighs usage": {
		source:   "func f(mgr, b int) error {\n\tWithManager(b)\n\tMARK\n}\n",
		wantPart: "Setup(mgr)",
	},
	"manager only in another function": {
		source:  "func g(m Manager) {}\n\nfunc f() error {\n\tMARK\n}\n",
		wantErr: "a.go:6: cannot determine which variable is the manager",
	},
	"manager declared after the marker": {
		source:  "func f() error {\n\tMARK\n\tm := newManager()\n}\n",
		wantErr: "a.go:4: cannot determine",
	},
	"variable from another file": {
		source:   "func g() { r.SetupWithManager(shared) }\n\nfunc f() error {\n\tMARK\n}\n",
		wantPart: "Setup(shared)",
	},
	"the function's candidate outweighs the file's": {
		source:   "func g() { WithManager(shared) }\n\nfunc f(m Manager) error {\n\tMARK\n}\n",
		wantPart: "Setup(m)",
	},
	"mgr from another file outweighs a second candidate": {
		source:   "func f(m Manager) error {\n\tWithManager(mgr)\n\tMARK\n}\n",
		wantPart: "Setup(mgr)",
	},
	"marker outside of a function": {
		source:  "var mgr Manager\n\nMARK\n",
		wantErr: "a.go:5: cannot determine",
	},
	"two candidates": {
		source:  "func f(a, b int) error {\n\tWithManager(a)\n\tWithManager(b)\n\tMARK\n}\n",
		wantErr: "a.go:6: cannot determine",
	},
}

var importCases = map[string]editCase{
	"import is added": {
		source:   "func f() error {\n\tm, _ := newManager()\n\tMARK\n}\n",
		wantPart: "import \"a.io/m/api\"\n\nfunc f",
	},
	"existing alias is used": {
		source:   "import own \"a.io/m/api\"\n\nfunc f(mgr Manager) error {\n\tMARK\n}\n",
		wantPart: "own.Setup(mgr)",
	},
	"name is taken by another import": {
		source:   "import \"b.io/api\"\n\nfunc f(mgr Manager) error {\n\tMARK\n}\n",
		wantPart: "import otherapi \"a.io/m/api\"\nimport \"b.io/api\"",
	},
	"name is taken by a parameter": {
		source:   "func f(mgr Manager, api int) error {\n\tMARK\n}\n",
		wantPart: "otherapi.Setup(mgr)",
	},
}

var placementCases = map[string]editCase{
	"unformatted code stays as it is": {
		source:   "func f(mgr Manager) error {\n  x  :=  1\n  MARK\n}\n",
		wantPart: "  x  :=  1\n  if err",
	},
	"snippet goes below a marker that follows code": {
		source:   "func f(mgr Manager) error { MARK\n}\n",
		wantPart: "builder\n\tif err",
	},
	"snippet is already there in another layout": {
		source: "import \"a.io/m/api\"\n" +
			"func f(m Manager) error {\nif err := api.Setup(\nm,\n); err != nil { return err }\nMARK\n}\n",
		wantPart: "{ return err }\n// +kube", // nothing is inserted before the marker
	},
	"function cannot return the error": {
		source:  "func main() {\n\tm := newManager()\n\tMARK\n}\n",
		wantErr: "a.go:5: the function must return only an error",
	},
	"marker in a string does not count": {
		source:  "func f(mgr Manager) error {\n\t_ = `\n\tMARK\n\t`\n}\n",
		wantErr: "a.go is missing the line",
	},
}

// A snippet of comments is inserted without the markers that the file already has.
func TestMarkersAreNotInsertedTwice(t *testing.T) {
	const place, a, b = "// +kubebuilder:scaffold:rbac\n", "// +kubebuilder:rbac:a\n", "// +kubebuilder:rbac:b\n"
	insertBoth := func(f *File) error { return Snippet{Code: a + b}.InsertAtMarker(f, "rbac") }
	for name, tc := range map[string]editCase{
		"neither is there": {source: place, wantPart: "package p\n\n" + a + b + place},
		"one is there":     {source: b + place, wantPart: "package p\n\n" + b + a + place},
		"both are there":   {source: b + a + place, wantPart: "package p\n\n" + b + a + place},
	} {
		t.Run(name, func(t *testing.T) { tc.run(t, insertBoth) })
	}
}

// Repeat gives the new call of v2.Add the same check of its error as the call of v1.Add has. It leaves
// the code alone if it does not recognize the check.
func TestRepeatOfACheckedCall(t *testing.T) {
	const check = "if err != nil {\n\t\treturn\n\t}"
	for name, tc := range map[string]struct {
		body, want string // want is empty if the body must stay as it is
	}{
		"Gomega": {
			body: "Expect(v1.Add(s)).To(Succeed())",
			want: "Expect(v2.Add(s)).To(Succeed())\n\tExpect(v1.Add(s)).To(Succeed())",
		},
		"if statement": {
			body: "err := v1.Add(s)\n\t" + check,
			want: "err := v2.Add(s)\n\t" + check + "\n\terr = v1.Add(s)\n\t" + check,
		},
		"call with the error": {
			body: "err = v1.Add(s)\n\tmust(t, err)",
			want: "err = v2.Add(s)\n\tmust(t, err)\n\terr = v1.Add(s)\n\tmust(t, err)",
		},
		"another assertion":       {body: "assert(v1.Add(s)).To(Succeed())"},
		"assigned assertion":      {body: "ok := Expect(v1.Add(s)).To(Succeed())"},
		"last statement":          {body: "err := v1.Add(s)"},
		"unchecked error":         {body: "err := v1.Add(s)\n\tstart()"},
		"two results":             {body: "err, n := v1.Add(s)\n\t" + check},
		"returned error":          {body: "return v1.Add(s)"},
		"not called":              {body: "add := v1.Add"},
		"not directly in a block": {body: "switch {\n\tdefault:\n\t\terr := v1.Add(s)\n\t\tmust(err)\n\t}"},
	} {
		t.Run(name, func(t *testing.T) {
			edit := editCase{
				source:   "import \"m/v1\"\n\nfunc f() {\n\t" + tc.body + "\n}\n",
				wantPart: "func f() {\n\t" + cmp.Or(tc.want, tc.body) + "\n}\n",
			}
			edit.run(t, func(f *File) error { return f.Repeat(Move{From: "m/v1", To: "m/v2", As: "v2"}, "Add") })
		})
	}
}

// Redirect turns references to v1.A into v2.A, and keeps the old import only while it is used.
func TestRedirect(t *testing.T) {
	moveAToV2 := func(f *File) error {
		isA := func(ref Reference) bool { return ref.Name == "A" }
		return f.Redirect(Move{From: "m/v1", To: "m/v2", As: "v2"}, isA)
	}
	for name, tc := range map[string]editCase{
		"only reference": {
			source:   "import \"m/v1\"\n\nvar _ v1.A\n",
			wantPart: "import \"m/v2\"\n\nvar _ v2.A\n",
		},
		"import goes with only its own comment": {
			source:   "import (\n\t\"m/v1\" // why\n\t// marker\n)\n\nvar _ v1.A\n",
			wantPart: "import (\n\t\"m/v2\"\n\t// marker\n)",
		},
		"other references and comments stay": {
			source:   "import (\n\t\"m/v1\"\n)\n\nvar _, _ = v1.A, v1.B // v1.A\n",
			wantPart: "\t\"m/v1\"\n\t\"m/v2\"\n)\n\nvar _, _ = v2.A, v1.B // v1.A\n",
		},
		"two aliases": {
			source:   "import (a \"m/v1\"; b \"m/v1\")\nvar _, _ = a.A, b.A\n",
			wantPart: "var _, _ = v2.A, v2.A\n",
		},
		"variable shadows the package": {
			source:   "import \"m/v1\"\n\nfunc f(x v1.A) { v1 := x; _ = v1.A }\n",
			wantPart: "func f(x v2.A) { v1 := x; _ = v1.A }",
		},
	} {
		t.Run(name, func(t *testing.T) { tc.run(t, moveAToV2) })
	}
}

// RemoveCalls removes a statement, and its import, only if it does nothing but call v1.Add.
func TestRemoveCalls(t *testing.T) {
	for statement, wantRemoved := range map[string]bool{
		"must(v1.Add(s)) // why": true,
		"_ = v1.Add(s)":          true,

		"if err := v1.Add(s); err != nil {\n\t\tpanic(err)\n\t}": true,

		"must(v1.Add(s), other.Add(s))": false, // makes another call
		"err := v1.Add(s)":              false, // declares a variable
		"start(v1.Add)":                 false, // does not call it
	} {
		t.Run(statement, func(t *testing.T) {
			source := "import \"m/v1\"\n\nfunc f() {\n\t" + statement + "\n}\n"
			tc := editCase{source: source, wantPart: source}
			if wantRemoved {
				tc.wantPart = "package p\n\nfunc f() {\n}\n"
			}
			tc.run(t, func(f *File) error { return f.RemoveCalls("m/v1", "Add") })
		})
	}
}

// Unmark and Mark edit the kubebuilder markers of the named type, and no others.
func TestMarkersBelongToTheirType(t *testing.T) {
	replaceMarkerOfA := func(f *File) error {
		if err := f.Unmark("A", "old"); err != nil {
			return err
		}
		return f.Mark("A", "new")
	}
	for name, tc := range map[string]editCase{
		"marker above the doc comment": {
			source:   "//+kubebuilder:old\n\n// A is.\ntype A struct{}\n",
			wantPart: "package p\n\n// A is.\n// +kubebuilder:new\ntype A",
		},
		"marker with an argument": {
			source:   "// +kubebuilder:old:warning=\"x\"\ntype A struct{}\n",
			wantPart: "package p\n\n// +kubebuilder:new\ntype A",
		},
		"similar marker stays, and the new one is not repeated": {
			source:   "// +kubebuilder:older\n// +kubebuilder:new\ntype A struct{}\n",
			wantPart: "older\n// +kubebuilder:new\ntype A",
		},
		"marker of another type stays": {
			source:   "// +kubebuilder:old\ntype B struct{}\n\ntype A struct{}\n",
			wantPart: "old\ntype B struct{}\n\n// +kubebuilder:new\ntype A",
		},
		"grouped declaration": {
			source:   "type (\n\tB int\n\t// +kubebuilder:old\n\tA struct{}\n)\n",
			wantPart: "\tB int\n\t// +kubebuilder:new\n\tA struct{}",
		},
		"type in a string does not count": {
			source:  "var _ = `\ntype A struct{}`\n",
			wantErr: "a.go does not declare the type A",
		},
	} {
		t.Run(name, func(t *testing.T) { tc.run(t, replaceMarkerOfA) })
	}
}

// EditMarkers keeps quotes and spacing. The "b=x" inside the quoted value of c is not an argument.
func TestEditMarkers(t *testing.T) {
	replaceValuesOfB := func(_ Marker, key, value string) string {
		if key == "b" {
			return "new"
		}
		return value
	}
	tc := editCase{
		source:   "//+kubebuilder:hook:a=x;y, b={\"x\", x},c=`x,b=x`,b=x \nvar _ int\n",
		wantPart: "//+kubebuilder:hook:a=x;y, b={\"new\", new},c=`x,b=x`,b=new \n",
	}
	tc.run(t, func(f *File) error { return f.EditMarkers("hook", replaceValuesOfB) })
}
