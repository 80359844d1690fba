// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package rehearsal

import (
	"fmt"
	"testing"

	"github.com/wherry-dev/wherry/internal/expect"
)

// The API server rejects a CRD whose default status does not fit its schema. These tests check that
// the error from starting says how to fix the Go type. Package envtest tests all the explanations.

// crdWithStatus returns the manifest of a CRD whose status has the given schema.
func crdWithStatus(t *testing.T, statusSchema string) string {
	schema := "{type: object, properties: {status: " + statusSchema + "}}"
	return replaceOnce(t, noteCRDYAML, "{type: object}", schema)
}

// The default status is empty, although two fields are required.
func TestRequiredStatusFieldsAreNamedWithTheFix(t *testing.T) {
	t.Parallel()
	crd := crdWithStatus(t, `{type: object, default: {}, required: [readyPods, phase],
      properties: {readyPods: {type: integer}, phase: {type: string}}}`)
	example := newPersistentProject(t)

	dataDirByCommand := map[string]string{"make test": noDataDir, "make run": example.dataDir}
	for command, dataDir := range dataDirByCommand {
		err := tryToStart(t, example.manifestsWith(t, crd), dataDir)

		const want = "write // +optional above status.phase and status.readyPods,"
		expect.Contains(t, "error of "+command, fmt.Sprint(err), want)
	}
}

// The default status sets observedGeneration, although the schema has no such field.
func TestMissingObservedGenerationIsNamedWithTheFix(t *testing.T) {
	t.Parallel()
	crd := crdWithStatus(t, "{type: object, default: {observedGeneration: -1}}")
	example := newPersistentProject(t)

	err := tryToStart(t, example.manifestsWith(t, crd), example.dataDir)

	wantErrorWith(t, err, "ObservedGeneration int64")
}
