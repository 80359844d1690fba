// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

//go:build unix

package ship_test

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/wherry-dev/wherry/test/internal/harness"
)

// The tests that only render a chart are beside its source, in cmd/ship/internal/chart.

type (
	object = unstructured.Unstructured // a whole Kubernetes object
	fields = map[string]any            // a JSON object, such as a pod spec
)

// A testChart is the Helm chart of a temporary project.
type testChart struct{ projectDir string }

// newChart generates a chart from the manifests.
func newChart(t *testing.T, manifests ...string) testChart {
	t.Helper()
	dir := newProject(t, map[string]string{
		"cmd/main.go":       `flags.Func("watch-namespaces"`,
		"dist/install.yaml": documents(manifests...),
	})
	_, err := runIn(t, dir, nil, shipCommand, "chart")
	harness.Must(t, err)
	return testChart{projectDir: dir}
}

func (chart testChart) dir() string { return filepath.Join(chart.projectDir, "dist", "chart") }

func helm(t *testing.T, args ...string) (string, error) {
	t.Helper()
	return runIn(t, ".", nil, append([]string{"helm"}, args...)...)
}

func isHelm3(t *testing.T) bool {
	t.Helper()
	version, err := helm(t, "version", "--short")
	harness.Must(t, err)
	return strings.HasPrefix(version, "v3.")
}

// writeValues writes a temporary values file, and returns its path.
func writeValues(t *testing.T, values string) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), "values.yaml")
	writeFile(t, file, values)
	return file
}

func readTestdata(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join("../../../cmd/ship/internal/chart/testdata", name))
	harness.Must(t, err)
	return string(text)
}

// find returns the maps at a dot-separated path in value, following each item of a list.
func find(value any, path string) (found []fields) {
	switch value := value.(type) {
	case []any:
		for _, item := range value {
			found = append(found, find(item, path)...)
		}
	case fields:
		if path == "" {
			return []fields{value}
		}
		key, rest, _ := strings.Cut(path, ".")
		return find(value[key], rest)
	}
	return found
}

// show returns a value as JSON.
func show(value any) string {
	text, _ := json.Marshal(value) // cannot fail, because value has only JSON's types
	return string(text)
}
