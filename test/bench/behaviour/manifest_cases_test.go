// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package behaviour

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"k8s.io/client-go/rest"
	"sigs.k8s.io/controller-runtime/pkg/envtest"
)

// Each case runs on controller-runtime (upstream) and on Wherry. o.expect takes a label, the
// observed value and the expected one. Errors are compared by kind, and nil is "ok".

// manifestCases cover which CRDs envtest finds in a directory. The CRDs have the plurals "as" and
// "bs".
func manifestCases() []testCase {
	cases := inArea("envtest", []testCase{
		{name: "manifests: a kustomize patch beside its CRD", run: kustomizePatchIsSkipped},
		{name: "manifests: an integer with a decimal point", run: integerWithDecimalPoint},
		{name: "manifests: an empty folder", run: emptyManifestDir},
		{name: "manifests: UTF-16", run: manifestInUTF16,
			why: "manifests are read as kubectl reads them"},
		{name: "manifests: a List", run: manifestWithList,
			why: "manifests are read as kubectl reads them"},
		{name: "manifests: an extension in capitals", run: upperCaseExtension,
			why: "the letter case of an extension does not matter"},
		{name: "a short wait for a CRD that is served", run: shortWaitForServedCRD},
	})
	return slices.Concat(cases, envtestCases())
}

// crdJSON returns the manifest of a CRD with this plural, ending in a newline.
func crdJSON(t *testing.T, plural string) string {
	return toJSON(t, crd(plural, "Thing", "Namespaced")) + "\n"
}

// expectCRDsIn writes the files to a directory, and checks which CRDs ReadCRDFiles finds there.
func expectCRDsIn(t *testing.T, o *outcome, files map[string]string, wantPlurals any) {
	t.Helper()
	dir := t.TempDir()
	for name, content := range files {
		writeFile(t, dir, name, content)
	}

	opts := envtest.CRDInstallOptions{Paths: []string{dir}}
	o.expect(t, "read", envtest.ReadCRDFiles(&opts), "ok")

	var plurals []string
	for _, definition := range opts.CRDs {
		plurals = append(plurals, definition.Spec.Names.Plural)
	}
	slices.Sort(plurals)
	o.expect(t, "found", plurals, wantPlurals)
}

// kustomizePatchIsSkipped checks that a fragment with the name of a CRD does not replace it.
func kustomizePatchIsSkipped(t *testing.T, o *outcome) {
	const patch = `apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: as.example.com}
spec: {conversion: {strategy: None}}
`
	expectCRDsIn(t, o, map[string]string{"a.yaml": crdJSON(t, "as"), "patch.yaml": patch}, "[as]")
}

// integerWithDecimalPoint checks that 32768.0 is accepted for an integer field.
func integerWithDecimalPoint(t *testing.T, o *outcome) {
	const manifest = `{
		"apiVersion": "apiextensions.k8s.io/v1", "kind": "CustomResourceDefinition",
		"metadata": {"name": "as.example.com"},
		"spec": {
			"group": "example.com", "scope": "Namespaced", "names": {"plural": "as", "kind": "Thing"},
			"versions": [{"name": "v1", "served": true, "storage": true, "schema": {"openAPIV3Schema": {
				"type": "object", "properties": {"color": {"type": "string", "maxLength": 32768.0}}
			}}}]
		}
	}`
	expectCRDsIn(t, o, map[string]string{"a.json": manifest}, "[as]")
}

// emptyManifestDir checks that finding nothing is no error.
func emptyManifestDir(t *testing.T, o *outcome) {
	expectCRDsIn(t, o, nil, "[]")
}

// manifestInUTF16 checks whether the document separators of such a file are recognized.
func manifestInUTF16(t *testing.T, o *outcome) {
	twoDocuments := "---\n" + crdJSON(t, "as") + "---\n" + crdJSON(t, "bs")
	files := map[string]string{"a.yaml": encodeUTF16(twoDocuments)}
	expectCRDsIn(t, o, files, perLibrary{upstream: "[as]", wherry: "[as bs]"})
}

// manifestWithList checks whether the items of a List are read.
func manifestWithList(t *testing.T, o *outcome) {
	list := fmt.Sprintf(`{"apiVersion":"v1","kind":"List","items":[%s,%s]}`, crdJSON(t, "as"), crdJSON(t, "bs"))
	expectCRDsIn(t, o, map[string]string{"a.json": list}, perLibrary{upstream: "[]", wherry: "[as bs]"})
}

// upperCaseExtension checks whether a .YAML file counts as a manifest.
func upperCaseExtension(t *testing.T, o *outcome) {
	files := map[string]string{"A.YAML": crdJSON(t, "as")}
	expectCRDsIn(t, o, files, perLibrary{upstream: "[]", wherry: "[as]"})
}

// shortWaitForServedCRD checks that WaitForCRDs looks at least once, however short MaxTime is.
func shortWaitForServedCRD(t *testing.T, o *outcome) {
	path := writeFile(t, t.TempDir(), "a.json", crdJSON(t, "widgets")) // TestMain has installed these
	opts := envtest.CRDInstallOptions{Paths: []string{path}, PollInterval: time.Millisecond}
	must(t, envtest.ReadCRDFiles(&opts))

	for _, maxTime := range []time.Duration{timeout, time.Nanosecond} {
		opts.MaxTime = maxTime
		err := envtest.WaitForCRDs(rest.CopyConfig(server), opts.CRDs, opts)
		o.expect(t, maxTime.String(), err, "ok")
	}
}
