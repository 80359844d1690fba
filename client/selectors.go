// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package client

import (
	"slices"

	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/selection"
)

// withRawSelectors returns a copy of o in which each selector that is not set is taken from Raw. An
// invalid one is left in Raw, for the server to report.
func (o *ListOptions) withRawSelectors() *ListOptions {
	copied := *o
	if o.Raw == nil {
		return &copied
	}

	if o.LabelSelector == nil && o.Raw.LabelSelector != "" {
		if selector, err := labels.Parse(o.Raw.LabelSelector); err == nil {
			copied.LabelSelector = selector
		}
	}
	if o.FieldSelector == nil && o.Raw.FieldSelector != "" {
		if selector, err := fields.ParseSelector(o.Raw.FieldSelector); err == nil {
			copied.FieldSelector = selector
		}
	}
	return &copied
}

// bothLabelSelectors returns a selector for the objects that match a and b. Either may be nil.
func bothLabelSelectors(a, b labels.Selector) labels.Selector {
	if a == nil {
		return b
	}
	ofA, isSelectable := a.Requirements()
	if b == nil || !isSelectable {
		return a
	}

	ofB, _ := b.Requirements()
	for _, requirement := range ofA {
		if !slices.ContainsFunc(ofB, requirement.Equal) {
			b = b.Add(requirement)
		}
	}
	return b
}

// bothFieldSelectors returns a selector for the objects that match a and b. Either may be nil.
func bothFieldSelectors(a, b fields.Selector) fields.Selector {
	switch {
	case a == nil:
		return b
	case b == nil || b.Empty() || selectsNoFields(a):
		return a
	case selectsNoFields(b):
		return b
	}

	ofB := b.Requirements()
	for _, requirement := range a.Requirements() {
		if slices.Contains(ofB, requirement) {
			continue
		}
		b = fields.AndSelectors(b, fieldTerm(requirement))
	}
	return b
}

// overlayLabelSelector returns later, with what earlier requires of the labels that later does not
// name. earlier may be nil.
func overlayLabelSelector(earlier, later labels.Selector) labels.Selector {
	if earlier == nil {
		return later
	}
	ofEarlier, isSelectable := earlier.Requirements()
	if !isSelectable {
		return earlier
	}

	ofLater, _ := later.Requirements()
	for _, requirement := range ofEarlier {
		if !slices.ContainsFunc(ofLater, func(r labels.Requirement) bool { return r.Key() == requirement.Key() }) {
			later = later.Add(requirement)
		}
	}
	return later
}

// overlayFieldSelector returns later, with what earlier requires of the fields that later does not
// name. earlier may be nil.
func overlayFieldSelector(earlier, later fields.Selector) fields.Selector {
	if earlier == nil || later.Empty() || selectsNoFields(earlier) || selectsNoFields(later) {
		return bothFieldSelectors(earlier, later)
	}

	ofLater := later.Requirements()
	for _, requirement := range earlier.Requirements() {
		if !slices.ContainsFunc(ofLater, func(r fields.Requirement) bool { return r.Field == requirement.Field }) {
			later = fields.AndSelectors(later, fieldTerm(requirement))
		}
	}
	return later
}

func fieldTerm(requirement fields.Requirement) fields.Selector {
	if requirement.Operator == selection.NotEquals {
		return fields.OneTermNotEqualSelector(requirement.Field, requirement.Value)
	}
	return fields.OneTermEqualSelector(requirement.Field, requirement.Value)
}

// selectsNoFields reports whether selector is fields.Nothing().
func selectsNoFields(selector fields.Selector) bool {
	return selector.String() == "" && !selector.Empty()
}
