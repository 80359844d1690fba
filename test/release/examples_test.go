// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"flag"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"
)

var updateExamples = flag.Bool("update-examples", false, "write the CRDs and deep copies of the examples")

const (
	examplesDir        = "../../examples"
	regenerateExamples = "go -C test/release test -run TestExamplesAreGenerated -update-examples"
)

// TestExamplesAreGenerated checks that the CRDs and deep copies agree with the types and markers.
func TestExamplesAreGenerated(t *testing.T) {
	if testing.Short() {
		t.Skip("compiling controller-gen takes a minute or more")
	}

	for _, example := range []struct {
		typesDir, crdFile string
		// loosen removes validation from a generated schema, so that the CRD accepts all that it did in
		// earlier releases. No marker can remove the rules of metav1.Condition.
		loosen func(crdNode)
	}{
		{typesDir: "patterns/api", crdFile: "patterns/api/crds.yaml", loosen: acceptAnyCondition},
		{typesDir: "hosted/api", crdFile: "hosted/api/crd.yaml", loosen: acceptAnyCondition},
		{typesDir: "gitea/api", crdFile: "gitea/api/crds.yaml", loosen: func(crdNode) {}},
		{typesDir: "database/reconciler", crdFile: "database/crd.yaml", loosen: acceptAnyConditionValues},
	} {
		t.Run(example.typesDir, func(t *testing.T) {
			outDir := runControllerGen(t, example.typesDir)

			const deepCopyFile = "zz_generated.deepcopy.go"
			deepCopies := read(t, filepath.Join(outDir, deepCopyFile))
			checkGenerated(t, filepath.Join(example.typesDir, deepCopyFile), deepCopies)
			checkGenerated(t, example.crdFile, joinCRDs(t, outDir, example.loosen))
		})
	}
}

// runControllerGen runs the version of controller-gen that new projects use on a package of the
// examples. It returns the output directory.
func runControllerGen(t *testing.T, typesDir string) string {
	t.Helper()
	tool := regexp.MustCompile(`\S+/controller-gen@\S+`).FindString(read(t, examplesDir+"/operator/Makefile"))
	if tool == "" {
		t.Fatal("examples/operator/Makefile names no version of controller-gen")
	}

	ctx, cancel := context.WithTimeout(t.Context(), commandTimeout)
	defer cancel()
	outDir := t.TempDir()
	cmd := exec.CommandContext(ctx, "go", "run", tool, "object:headerFile=operator/hack/boilerplate.go.txt",
		"crd:maxDescLen=0,omitToolVersion=true", "paths=./"+typesDir, "output:dir=`"+outDir+"`")
	cmd.Dir = examplesDir
	if text, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%s: %v\n%s", cmd, err, text)
	}
	return outDir
}

// checkGenerated checks that a file in examples has the wanted content. With -update-examples, it
// writes the file first.
func checkGenerated(t *testing.T, name, want string) {
	t.Helper()
	path := filepath.Join(examplesDir, name)
	if *updateExamples {
		write(t, path, want)
	}
	if read(t, path) != want {
		t.Errorf("examples/%s is out of date: run %s, and read git diff", name, regenerateExamples)
	}
}

// joinCRDs returns the CRDs of dir as one file, after loosen has changed their schemas.
func joinCRDs(t *testing.T, dir string, loosen func(crdNode)) string {
	t.Helper()
	files, err := filepath.Glob(filepath.Join(dir, "*.yaml"))
	must(t, err)

	var text strings.Builder
	text.WriteString("# Generated with controller-gen. Edit the Go types, and run:\n# " + regenerateExamples + "\n")
	encoder := yaml.NewEncoder(&text)
	encoder.SetIndent(2)

	for _, file := range files {
		var crd crdNode
		must(t, yaml.Unmarshal([]byte(read(t, file)), &crd))
		for _, version := range crd.at("spec")["versions"].([]any) {
			loosen(version.(crdNode).at("schema", "openAPIV3Schema", "properties"))
		}
		must(t, encoder.Encode(crd))
	}
	must(t, encoder.Close())
	return text.String()
}

// crdNode is a YAML mapping in a CRD.
type crdNode map[string]any

// at returns the mapping at a path, or nil if there is none.
func (n crdNode) at(path ...string) crdNode {
	for _, key := range path {
		n, _ = n[key].(crdNode)
	}
	return n
}

// acceptAnyCondition replaces the schema of conditions with one that accepts any object.
func acceptAnyCondition(fields crdNode) {
	if schema := fields.at("status", "properties", "conditions", "items"); schema != nil {
		clear(schema)
		schema["type"], schema["x-kubernetes-preserve-unknown-fields"] = "object", true
	}
}

// acceptAnyConditionValues keeps the fields of a condition, but removes the limits on their values.
func acceptAnyConditionValues(fields crdNode) {
	condition := fields.at("status", "properties", "conditions", "items", "properties")
	for name := range condition {
		for _, rule := range []string{"enum", "pattern", "minLength", "maxLength", "minimum"} {
			delete(condition.at(name), rule)
		}
	}
}
