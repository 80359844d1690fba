// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package rehearsal

import (
	"strings"
	"testing"
)

func TestRequiredStatusFieldsAreNamedWithTheFix(t *testing.T) {
	t.Parallel()
	const schema = `{type: object, properties: {status: {type: object, default: {}, required: [readyPods, phase],
      properties: {readyPods: {type: integer}, phase: {type: string}}}}}`
	p := newProject(t)

	for command, data := range map[string]string{"make test": "", "make run": p.data} {
		m := p.with(t, strings.Replace(noteCRDYAML, "{type: object}", schema, 1))
		r, err := start(t.Context(), Options{Dir: example, DataDir: data, Log: t.Output()}, m)
		if err == nil {
			succeed(t, r.Stop())
		}

		if want := "write // +optional above status.phase and status.readyPods,"; err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", command, err, want)
		}
	}
}

// Package envtest has the tests of all explanations.
func TestMissingObservedGenerationIsNamedWithTheFix(t *testing.T) {
	t.Parallel()
	const schema = `{type: object, properties: {status: {type: object, default: {observedGeneration: -1}}}}`
	p := newProject(t)

	m := p.with(t, strings.Replace(noteCRDYAML, "{type: object}", schema, 1))
	r, err := start(t.Context(), Options{Dir: example, DataDir: p.data, Log: t.Output()}, m)
	if err == nil {
		succeed(t, r.Stop())
	}

	if want := "ObservedGeneration int64"; err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("got %v, want %q", err, want)
	}
}
