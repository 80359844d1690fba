// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package apicheck

import (
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"
	"testing/fstest"
)

// matrixFile is a Go file with a kind. Each word in angle brackets is a position for a marker.
// ID stands for the number of the case, and an apostrophe for a backquote.
const matrixFile = `<package-doc>
package v1

import metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

<two-blocks-above-kind>

<block-above-kind>

<kind-doc>
type KindID struct {
	metav1.TypeMeta   'json:",inline"'
	metav1.ObjectMeta 'json:"metadata"'
	Spec SpecID 'json:"spec"'
}

<spec-doc>
type SpecID struct {
	<two-blocks-above-field>

	<block-above-field>

	<field-doc>
	A int32 'json:"a"' <end-of-field-line>
	B NamedID 'json:"b"'
	C GroupedID 'json:"c"'

	<end-of-struct>
}

<named-type-doc>
type NamedID int32 <end-of-type-line>

<group-doc>
type (
	<block-above-grouped-type>

	<grouped-type-doc>
	GroupedID int32
)

<variable-doc>
var _ int <end-of-variable-line>

<block-above-function>

<function-doc>
func _() {
	<block-above-local-variable>

	var _ int

	<function-body>
	return
}

<end-of-file>
`

var matrixPosition = regexp.MustCompile(`<[a-z-]+>`)

// matrixMarkers has markers for each place. If one has an effect, then probeID is in the output.
var matrixMarkers = []struct {
	name, text string
	home       string // a position in which it works
}{
	{name: "default", home: "<field-doc>", text: "default=probeID"},
	{name: "enum", home: "<field-doc>", text: "validation:Enum=probeID"},
	{name: "rule", home: "<spec-doc>", text: "validation:XValidation:rule=probeID"},
	{name: "column", home: "<kind-doc>", text: "printcolumn:name=probeID,type=string,JSONPath=.kind"},
	{name: "short name", home: "<kind-doc>", text: "resource:shortName=probeID"},
	{name: "label", home: "<kind-doc>", text: `metadata:labels="probeID=a"`},
	{name: "scale", home: "<kind-doc>", text: "subresource:scale:specpath=.spec.probeID,statuspath=.status.a"},
	{name: "RBAC", home: "<block-above-function>", text: "rbac:groups=apps,resources=probeID,verbs=get"},
	{
		name: "webhook", home: "<block-above-function>",
		text: "webhook:name=probeID.example.com,path=/a,mutating=false,groups=apps,resources=a,versions=v1," +
			"verbs=create,failurePolicy=fail,sideEffects=None,admissionReviewVersions=v1",
	},
}

// A matrixCase is a comment in one position of matrixFile.
type matrixCase struct {
	name, position, comment string
	effect                  string // what the output contains if the first marker works
}

func matrixCases() []matrixCase {
	cases := []matrixCase{{
		name: "scope/before a short name", position: "<kind-doc>",
		comment: lines(resource+"scope=Cluster", resource+"shortName=a"),
		effect:  "singular: kindID\n  scope: Cluster",
	}, {
		name: "scope/repeated with a short name", position: "<kind-doc>",
		comment: lines(resource+"scope=Cluster", resource+"scope=Cluster,shortName=a"),
		effect:  "singular: kindID\n  scope: Cluster",
	}, {
		name: "plural/before a short name", position: "<kind-doc>",
		comment: lines(resource+"path=probeID", resource+"shortName=a"),
		effect:  "probeID",
	}}

	for _, marker := range matrixMarkers {
		add := func(name, position, comment string) {
			cases = append(cases, matrixCase{name: marker.name + "/" + name, position: position, comment: comment, effect: "probeID"})
		}

		comment := "// +kubebuilder:" + marker.text
		for _, position := range matrixPosition.FindAllString(matrixFile, -1) {
			add(position, position, comment)
		}
		add("before a second one", marker.home, lines(comment, strings.ReplaceAll(comment, "probe", "second")))
		add("after a no-break space", marker.home, strings.Replace(comment, " ", "\u00a0", 1))
	}
	return cases
}

// code returns the case's Go file, which has prose in all other positions.
func (c matrixCase) code() string {
	code := strings.Replace(matrixFile, c.position, c.comment, 1)
	code = matrixPosition.ReplaceAllString(code, "// Prose.")
	return strings.ReplaceAll(code, "'", "`")
}

func withID(text string, id int) string {
	return strings.ReplaceAll(text, "ID", fmt.Sprintf("%04d", id))
}

// A marker gets a warning if, and only if, it has no effect in the scaffold's controller-gen.
func TestWarningsAgreeWithControllerGen(t *testing.T) {
	if testing.Short() {
		t.Skip("compiling controller-gen takes a minute or more")
	}

	// controller-gen needs only the names of two types from apimachinery. A stub saves the download.
	project := fstest.MapFS{
		"go.mod":      {Data: []byte("module matrix\nrequire k8s.io/apimachinery v0.0.0\nreplace k8s.io/apimachinery => ./stub\n")},
		"doc.go":      {Data: []byte("// +groupName=example.com\npackage v1\n")},
		"stub/go.mod": {Data: []byte("module k8s.io/apimachinery\n")},

		"stub/pkg/apis/meta/v1/types.go": {Data: []byte("package v1\ntype TypeMeta struct{}\ntype ObjectMeta struct{}\n")},
	}
	cases := matrixCases()
	for id, c := range cases {
		project[withID("caseID.go", id)] = &fstest.MapFile{Data: []byte(withID(c.code(), id))}
	}

	manifests := generate(t, project)

	for id, c := range cases {
		works := strings.Contains(manifests, withID(c.effect, id))
		warnings := MarkerWarnings(project, []string{withID("caseID.go", id)})
		if works != (warnings == "") {
			t.Errorf("%s: the marker works: %t, but the warnings are %q", c.name, works, warnings)
		}
	}
}

// generate returns the manifests that the scaffold's controller-gen writes for a project.
func generate(t *testing.T, project fstest.MapFS) string {
	t.Helper()
	makefile, err := os.ReadFile("../../../../examples/operator/Makefile")
	if err != nil {
		t.Fatal(err)
	}
	tool := regexp.MustCompile(`\S+/controller-gen@\S+`).FindString(string(makefile))

	dir := t.TempDir()
	if err := os.CopyFS(dir, project); err != nil {
		t.Fatal(err)
	}

	cmd := exec.CommandContext(t.Context(), "go", "run", tool,
		"crd:maxDescLen=0", "rbac:roleName=any", "webhook", "paths=.", "output:stdout")
	cmd.Dir = dir
	cmd.Stderr = t.Output()
	manifests, err := cmd.Output()
	if err != nil {
		t.Fatalf("%s: %v", cmd, err)
	}
	return string(manifests)
}
