// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package gosource

import (
	"strings"
	"testing"
)

// check makes an edit to a file of package p, and wants a text in the result or in the error.
func check(t *testing.T, before, want string, edit func(*File) error) {
	t.Helper()
	file, err := Parse("a.go", []byte("package p\n\n"+before))
	if err != nil {
		t.Fatal(err)
	}
	err = edit(file)
	got := string(file.Bytes())
	if err != nil {
		got = "error: " + err.Error()
	}
	if !strings.Contains(got, want) {
		t.Errorf("from:\n%s\ngot:\n%s\nwant in it:\n%s", before, got, want)
	}
}

func TestASnippetGetsTheNamesOfTheProgram(t *testing.T) {
	snippet := Snippet{Code: "if err := api.Setup(mgr); err != nil {\n\treturn err\n}\n", Imports: map[string]string{"api": "a.io/m/api"}}
	for before, want := range map[string]string{
		"func f() error {\n\tm, _ := newManager()\n\tMARK\n}\n": "import \"a.io/m/api\"\n\nfunc f",

		"func f() error {\n\tm, _ := ctrl.NewManager()\n\tMARK\n}\n": "\tif err := api.Setup(m); err != nil {\n\t\treturn err\n\t}\n\t//",

		"func f(operator ctrl.Manager) error {\n\tMARK\n}\n":                      "Setup(operator)",
		"func (a *app) f() error {\n\tr.SetupWithManager(a.mgr)\n\tMARK\n}\n":     "Setup(a.mgr)",
		"func f() error {\n\tm := build()\n\tMARK\n\tm.AddHealthzCheck()\n}\n":    "Setup(m)",
		"func f() error {\n\tmgr := build()\n\tMARK\n}\n":                         "Setup(mgr)",
		"func f(mgr Manager) error {\n\t{\n\t\tm := newManager()\n\t}\n\tMARK\n}": "Setup(mgr)",
		"func f(mgr, b int) error {\n\tWithManager(b)\n\tMARK\n}\n":               "Setup(mgr)",
		"import own \"a.io/m/api\"\n\nfunc f(mgr Manager) error {\n\tMARK\n}\n":   "own.Setup(mgr)",
		"import \"b.io/api\"\n\nfunc f(mgr Manager) error {\n\tMARK\n}\n":         "import otherapi \"a.io/m/api\"\nimport \"b.io/api\"",
		"func f(mgr Manager, api int) error {\n\tMARK\n}\n":                       "otherapi.Setup(mgr)",
		"func f(mgr Manager) error {\n  x  :=  1\n  MARK\n}\n":                    "  x  :=  1\n  if err",
		"func f(mgr Manager) error { MARK\n}\n":                                   "builder\n\tif err",

		"import \"a.io/m/api\"\nfunc f(m Manager) error {\nif err := api.Setup(\nm,\n); err != nil { return err }\nMARK\n}\n": "}\n// +kube",

		"func g(m Manager) {}\n\nfunc f() error {\n\tMARK\n}\n": "error: a.go:6: cannot determine which variable is the manager",
		"func f() error {\n\tMARK\n\tm := newManager()\n}\n":    "error: a.go:4: cannot determine",

		"func f(a, b int) error {\n\tWithManager(a)\n\tWithManager(b)\n\tMARK\n}\n": "error: a.go:6: cannot determine",

		"func main() {\n\tm := newManager()\n\tMARK\n}\n":        "error: a.go:5: the function must return only an error",
		"func f(mgr Manager) error {\n\t_ = `\n\tMARK\n\t`\n}\n": "error: a.go is missing the line",
	} {
		before = strings.Replace(before, "MARK", "// +kubebuilder:scaffold:builder", 1)
		check(t, before, want, func(f *File) error { return snippet.InsertAtMarker(f, "builder") })
	}
}

func TestRedirect(t *testing.T) {
	for before, want := range map[string]string{
		"import \"m/v1\"\n\nvar _ v1.A\n":                             "import \"m/v2\"\n\nvar _ v2.A\n",
		"import (\n\t\"m/v1\" // why\n\t// marker\n)\n\nvar _ v1.A\n": "import (\n\t\"m/v2\"\n\t// marker\n)",
		"import (\n\t\"m/v1\"\n)\n\nvar _, _ = v1.A, v1.B // v1.A\n":  "\t\"m/v1\"\n\t\"m/v2\"\n)\n\nvar _, _ = v2.A, v1.B // v1.A\n",
		"import (a \"m/v1\"; b \"m/v1\")\nvar _, _ = a.A, b.A\n":      "var _, _ = v2.A, v2.A\n",
		"import \"m/v1\"\n\nfunc f(x v1.A) { v1 := x; _ = v1.A }\n":   "func f(x v2.A) { v1 := x; _ = v1.A }",
	} {
		check(t, before, want, func(f *File) error {
			return f.Redirect(Move{"m/v1", "m/v2", "v2"}, func(ref Reference) bool { return ref.Name == "A" })
		})
	}
}

func TestRemoveCalls(t *testing.T) {
	for statement, want := range map[string]string{
		"must(v1.Add(s)) // why": "package p\n\nfunc f() {\n}\n",
		"_ = v1.Add(s)":          "package p\n\nfunc f() {\n}\n",
		"if err := v1.Add(s); err != nil {\n\t\tpanic(err)\n\t}": "package p\n\nfunc f() {\n}\n",
		"must(v1.Add(s), other.Add(s))":                          "must(v1.Add(s), other.Add(s))",
		"err := v1.Add(s)":                                       "import \"m/v1\"",
		"start(v1.Add)":                                          "start(v1.Add)",
	} {
		check(t, "import \"m/v1\"\n\nfunc f() {\n\t"+statement+"\n}\n", want, func(f *File) error { return f.RemoveCalls("m/v1", "Add") })
	}
}

func TestMarkersBelongToTheirType(t *testing.T) {
	for before, want := range map[string]string{
		"//+kubebuilder:old\n\n// A is.\ntype A struct{}\n":             "package p\n\n// A is.\n// +kubebuilder:new\ntype A",
		"// +kubebuilder:old:warning=\"x\"\ntype A struct{}\n":          "package p\n\n// +kubebuilder:new\ntype A",
		"// +kubebuilder:older\n// +kubebuilder:new\ntype A struct{}\n": "older\n// +kubebuilder:new\ntype A",
		"// +kubebuilder:old\ntype B struct{}\n\ntype A struct{}\n":     "old\ntype B struct{}\n\n// +kubebuilder:new\ntype A",
		"type (\n\tB int\n\t// +kubebuilder:old\n\tA struct{}\n)\n":     "\tB int\n\t// +kubebuilder:new\n\tA struct{}",
		"var _ = `\ntype A struct{}`\n":                                 "error: a.go does not declare the type A",
	} {
		check(t, before, want, func(f *File) error {
			err := f.Unmark("A", "old")
			if err != nil {
				return err
			}
			return f.Mark("A", "new")
		})
	}
}

func TestEditMarkers(t *testing.T) {
	const before = "//+kubebuilder:hook:a=x;y, b={\"x\", x},c=`x,b=x`,b=x \nvar _ int\n"
	check(t, before, "a=x;y, b={\"new\", new},c=`x,b=x`,b=new \n", func(f *File) error {
		return f.EditMarkers("hook", func(_ Marker, key, value string) string {
			if key == "b" {
				return "new"
			}
			return value
		})
	})
}
