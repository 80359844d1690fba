// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package histories

import (
	"maps"
	"slices"
	"strings"
)

// shrink returns the simplest variant of h that still has a symptom, and the detail of its failure.
func (f *fixture) shrink(h history, symptom, detail string) (history, string) {
	for _, simpler := range h.simplifications(symptom + detail) {
		if detail, stillFails := f.run(simpler)[symptom]; stillFails {
			return f.shrink(simpler, symptom, detail)
		}
	}
	return h, detail
}

// simplifications returns the variants of h that are simpler in one way, the most promising first.
func (h history) simplifications(failure string) []history {
	// Keep only the fields that the failure mentions.
	all := h.withFieldsReset(func(_ int, path string) bool {
		fieldName := path[strings.LastIndex(path, ".")+1:]
		return !strings.Contains(failure, fieldName)
	})

	// Drop a step, or make it an apply.
	for i, s := range h.steps {
		variant := h
		variant.steps = slices.Delete(slices.Clone(h.steps), i, i+1)
		all = append(all, variant)
		if s.writer != byApply {
			variant.steps = slices.Clone(h.steps)
			variant.steps[i].writer = byApply
			all = append(all, variant)
		}
	}

	// Use the ordinary settings.
	if h.replace {
		variant := h
		variant.replace = false
		all = append(all, variant)
	}
	if !h.typed {
		variant := h
		variant.typed = true
		all = append(all, variant)
	}

	// Reset one field: first in all steps, then in a single one.
	for _, field := range sortedKeys(h.fields) {
		inAllSteps := func(_ int, path string) bool { return path == field }
		all = append(all, h.withFieldsReset(inAllSteps)...)
	}
	for i := range h.steps {
		for _, field := range sortedKeys(h.fields) {
			inOneStep := func(step int, path string) bool { return step == i && path == field }
			all = append(all, h.withFieldsReset(inOneStep)...)
		}
	}
	return all
}

// withFieldsReset returns one variant of h in which the selected fields have their first
// alternative, or none if that changes nothing.
func (h history) withFieldsReset(selected func(step int, path string) bool) []history {
	variant, changed := h, false
	variant.steps = nil
	for i, s := range h.steps {
		kept := maps.Clone(s.choices)
		maps.DeleteFunc(kept, func(path string, _ int) bool { return selected(i, path) })
		changed = changed || len(kept) < len(s.choices)
		variant.steps = append(variant.steps, step{s.writer, kept})
	}
	if !changed {
		return nil
	}
	return []history{variant}
}
