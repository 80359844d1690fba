// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package readiness

import (
	goflag "flag"
	"io/fs"
	"os"
	"path"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/apimachinery/pkg/util/yaml"
)

var argoCD = goflag.String("argocd", "", "the resource_customizations directory of Argo CD, for BenchmarkArgoCDExamples")

// BenchmarkArgoCDExamples counts how often Check, without any rule, disagrees with the labels that
// Argo CD's contributors gave to the examples of their health checks. A kind needs a rule if Check
// rejects one of its healthy examples. See test/bench/README.md for the command.
func BenchmarkArgoCDExamples(b *testing.B) {
	if *argoCD == "" {
		b.Skip("needs a checkout of Argo CD: pass -argocd")
	}

	examples, ready := map[string]int{}, map[string]int{} // by label
	kinds, needRule, holdStage := sets.New[string](), sets.New[string](), sets.New[string]()
	for _, e := range readExamples(b, os.DirFS(*argoCD)) {
		isReady := Check(e.object) == nil
		examples[e.label]++
		if isReady {
			ready[e.label]++
		}
		if e.label != "Healthy" {
			continue
		}

		kind := e.object.GroupVersionKind().GroupKind().String()
		kinds.Insert(kind)
		if !isReady {
			needRule.Insert(kind)
		}
		if _, err := CheckStage(e.object); err != nil {
			holdStage.Insert(kind)
		}
	}

	b.ReportMetric(0, "ns/op") // hides the time, which is that of reading the files
	b.ReportMetric(float64(examples["Degraded"]), "degraded")
	b.ReportMetric(float64(ready["Degraded"]), "degraded-but-ready")
	b.ReportMetric(float64(examples["Progressing"]), "progressing")
	b.ReportMetric(float64(ready["Progressing"]), "progressing-but-ready")
	b.ReportMetric(float64(kinds.Len()), "kinds")
	b.ReportMetric(float64(needRule.Len()), "kinds-need-a-rule")
	b.ReportMetric(float64(holdStage.Len()), "kinds-hold-a-stage")
	b.Log("kinds with a healthy example that holds back a stage:", sets.List(holdStage))
}

// An example is an object with its health according to Argo CD, such as "Degraded".
type example struct {
	object *unstructured.Unstructured
	label  string
}

// readExamples returns the examples that the files named health_test.yaml list.
func readExamples(b *testing.B, dir fs.FS) (examples []example) {
	err := fs.WalkDir(dir, ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.Name() != "health_test.yaml" {
			return err
		}

		var index struct {
			Tests []struct {
				InputPath    string `json:"inputPath"`
				HealthStatus struct {
					Status string `json:"status"`
				} `json:"healthStatus"`
			} `json:"tests"`
		}
		if err := readYAML(dir, name, &index); err != nil {
			return err
		}

		for _, test := range index.Tests {
			obj, input := &unstructured.Unstructured{}, path.Join(path.Dir(name), test.InputPath)
			if err := readYAML(dir, input, &obj.Object); err != nil {
				b.Logf("leaving out %s: %v", input, err)
				continue
			}
			obj.SetResourceVersion("1") // as if it had been read from a server
			examples = append(examples, example{obj, test.HealthStatus.Status})
		}
		return nil
	})
	if err != nil || len(examples) == 0 {
		b.Fatalf("found %d examples in %s: %v", len(examples), *argoCD, err)
	}
	return examples
}

func readYAML[T any](dir fs.FS, name string, into *T) error {
	data, err := fs.ReadFile(dir, name)
	if err != nil {
		return err
	}
	return yaml.Unmarshal(data, into)
}
