// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package client

import (
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/wherry-dev/wherry/internal/expect"
)

// DeleteAllOf must delete nothing that one of its options excludes.
func TestSelectorsOfDeleteAllOfAddUp(t *testing.T) {
	type options = []DeleteAllOfOption
	mine, named := MatchingLabels{"owner": "me"}, MatchingFields{"name": "a"}
	selector := func(text string) MatchingLabelsSelector {
		parsed, err := labels.Parse(text)
		noError(t, err)
		return MatchingLabelsSelector{parsed}
	}
	raw := func(labelText, fieldText string) *DeleteAllOfOptions {
		sent := &metav1.ListOptions{LabelSelector: labelText, FieldSelector: fieldText}
		return &DeleteAllOfOptions{ListOptions: ListOptions{Raw: sent}}
	}
	inStruct := &DeleteAllOfOptions{ListOptions: ListOptions{LabelSelector: selector("old").Selector}}
	notDone := MatchingFieldsSelector{fields.OneTermNotEqualSelector("phase", "Done")}

	tests := map[string]struct {
		options    options
		wantLabels string
		wantFields string
	}{
		"one of each":      {options{mine, named, InNamespace("a")}, "owner=me", "name=a"},
		"selector first":   {options{selector("old"), mine}, "old,owner=me", ""},
		"selector last":    {options{mine, selector("old")}, "old,owner=me", ""},
		"wider selector":   {options{mine, selector("owner")}, "owner,owner=me", ""},
		"empty selector":   {options{mine, selector(""), named, MatchingFields{}}, "owner=me", "name=a"},
		"the same twice":   {options{mine, selector("owner=me"), named, named}, "owner=me", "name=a"},
		"options struct":   {options{mine, inStruct}, "old,owner=me", ""},
		"two fields":       {options{notDone, named}, "", "name=a,phase!=Done"},
		"no labels, first": {options{MatchingLabelsSelector{}, selector("old")}, nothingSelector, ""},
		"no labels, last":  {options{mine, MatchingLabelsSelector{}}, nothingSelector, ""},
		"no fields, first": {options{MatchingFieldsSelector{}, named}, nothingSelector, ""},
		"no fields, last":  {options{named, MatchingFieldsSelector{}}, nothingSelector, ""},
		"an invalid Raw":   {options{raw("(", "b=1")}, "(", "b=1"},
		"Raw first":        {options{raw("old", "b=1"), mine, named}, "old,owner=me", "name=a,b=1"},
		"Raw last":         {options{mine, raw("old", "")}, "old,owner=me", ""},
		"Raw twice":        {options{raw("old", ""), raw("", "b=1")}, "old", "b=1"},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			sent := new(DeleteAllOfOptions).ApplyOptions(tc.options).AsListOptions()

			expect.Equal(t, "label selector", sent.LabelSelector, tc.wantLabels)
			expect.Equal(t, "field selector", sent.FieldSelector, tc.wantFields)
		})
	}
}

// The selectors of a List add up too, but a later option overrides a field or label on purpose.
func TestSelectorsOfListAddUp(t *testing.T) {
	type options = []ListOption
	byFields := func(text string) ListOption { return MatchingFieldsSelector{fields.ParseSelectorOrDie(text)} }
	byLabels := func(text string) ListOption {
		parsed, err := labels.Parse(text)
		noError(t, err)
		return MatchingLabelsSelector{parsed}
	}
	named, mine := MatchingFields{"name": "a"}, MatchingLabels{"owner": "me"}
	inStruct := &ListOptions{FieldSelector: fields.ParseSelectorOrDie("node=n")}

	tests := map[string]struct {
		options    options
		wantLabels string
		wantFields string
	}{
		"two fields":              {options{named, MatchingFields{"node": "n"}}, "", "node=n,name=a"},
		"one field twice":         {options{named, MatchingFields{"name": "b"}}, "", "name=b"},
		"one of two fields again": {options{byFields("name=a,node=n"), MatchingFields{"name": "b"}}, "", "name=b,node=n"},
		"field selector first":    {options{byFields("node!=n"), named}, "", "name=a,node!=n"},
		"field selector last":     {options{named, byFields("node!=n,node!=o")}, "", "node!=n,node!=o,name=a"},
		"negated field":           {options{named, byFields("name!=b")}, "", "name!=b"},
		"empty options":           {options{named, mine, MatchingFields{}, byFields(""), byLabels("")}, "owner=me", "name=a"},
		"options struct first":    {options{inStruct, named}, "", "name=a,node=n"},
		"options struct last":     {options{named, inStruct}, "", "node=n"},
		"no fields, first":        {options{MatchingFieldsSelector{}, named}, nothingSelector, ""},
		"no fields, last":         {options{named, MatchingFieldsSelector{}}, nothingSelector, ""},
		"label selector last":     {options{mine, byLabels("old")}, "old,owner=me", ""},
		"one label twice":         {options{mine, byLabels("owner=you")}, "owner=you", ""},
		"no labels, first":        {options{MatchingLabelsSelector{}, byLabels("old")}, nothingSelector, ""},
		"no labels, last":         {options{mine, MatchingLabelsSelector{}}, nothingSelector, ""},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			sent := new(ListOptions).ApplyOptions(tc.options).AsListOptions()

			expect.Equal(t, "label selector", sent.LabelSelector, tc.wantLabels)
			expect.Equal(t, "field selector", sent.FieldSelector, tc.wantFields)
		})
	}
}
