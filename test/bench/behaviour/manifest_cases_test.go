// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package behaviour

import (
	"bytes"
	"slices"
	"strings"
	"testing"
	"time"

	admissionv1 "k8s.io/api/admission/v1"
	corev1 "k8s.io/api/core/v1"
	utilruntime "k8s.io/apimachinery/pkg/util/runtime"
	"k8s.io/client-go/kubernetes/scheme"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/controller-runtime/pkg/envtest"
	"sigs.k8s.io/controller-runtime/pkg/webhook/admission"
)

func manifestCases() []testCase { return append(manifestFileCases(), envtestCases()...) }

func manifestFileCases() []testCase {
	definition := func(plural string) string {
		b, err := crd(plural, "Thing", "Namespaced").MarshalJSON()
		utilruntime.Must(err)
		return string(b)
	}
	read := func(name, why string, files map[string]string) testCase {
		return testCase{"envtest", "manifests: " + name, why, func(t *testing.T, o *outcome) {
			opts := envtest.CRDInstallOptions{Paths: []string{t.TempDir()}}
			for file, content := range files {
				written(t, opts.Paths[0], file, content)
			}
			o.note("read", envtest.ReadCRDFiles(&opts))
			var found []string
			for _, d := range opts.CRDs {
				found = append(found, d.Spec.Names.Plural)
			}
			slices.Sort(found)
			o.note("found", found)
		}}
	}
	const likeKubectl = "manifests are read as kubectl reads them"
	const patch = "apiVersion: apiextensions.k8s.io/v1\nkind: CustomResourceDefinition\nmetadata: {name: as.example.com}\nspec: {conversion: {strategy: None}}\n"
	a, b := definition("as"), definition("bs")
	return []testCase{
		read("a kustomize patch beside its CRD", "", map[string]string{"a.yaml": a, "patch.yaml": patch}),
		read("an integer with a decimal point", "", map[string]string{"a.json": strings.ReplaceAll(a, `"type":"string"`, `"type":"string","maxLength":32768.0`)}),
		read("an empty folder", "", nil),
		read("UTF-16", likeKubectl, map[string]string{"a.yaml": inUTF16("---\n" + a + "---\n" + b)}),
		read("a List", likeKubectl, map[string]string{"a.json": `{"apiVersion":"v1","kind":"List","items":[` + a + "," + b + "]}"}),
		read("an extension in capitals", "the letter case of an extension does not matter", map[string]string{"A.YAML": a}),
		{"envtest", "a short wait for a CRD that is served", "", func(t *testing.T, o *outcome) {
			opts := envtest.CRDInstallOptions{Paths: []string{written(t, t.TempDir(), "a.json", definition("widgets"))}, PollInterval: time.Millisecond}
			must(t, envtest.ReadCRDFiles(&opts))
			for _, opts.MaxTime = range []time.Duration{timeout, time.Nanosecond} {
				o.note(opts.MaxTime.String(), envtest.WaitForCRDs(rest.CopyConfig(server), opts.CRDs, opts))
			}
		}},
		hooked("a deeply nested object", "an object with more than 256 levels", func(t *testing.T, o *outcome) {
			deep := strings.Repeat(`{"a":`, 300) + "1" + strings.Repeat("}", 300)
			hook := admission.WithDefaulter(scheme.Scheme, defaults(func(*corev1.ConfigMap) error { return nil }))
			_, body := asked(standalone(t, hook), "application/json", review(admissionv1.Create, `{"apiVersion":"v1","kind":"ConfigMap","x":`+deep+"}", ""))
			o.note("allowed", bytes.Contains(body, []byte(`"allowed":true`)))
		}),
	}
}
