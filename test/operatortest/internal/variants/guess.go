// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package variants

import (
	"maps"
	"reflect"
	"slices"
	"strconv"
	"strings"
)

// A guess stands in for an invented string while a spec is being built. The schema rarely says
// whether a string is a host name, a URL or a duration, so a guess lists all the candidates that
// fit the field's pattern and Go type. The first one is the candidate in use.
//
// A format, a CEL rule such as isURL(self), or a webhook may still reject that candidate. This
// package evaluates none of those. Instead, the caller sends the spec to the API server, and calls
// [Variant.Next] if it is rejected.
type guess []string

// resolve turns draft, a spec that contains guesses, into plain JSON. It returns a copy in which
// each guess is replaced by its first candidate.
func resolve(draft any) any {
	return replaceGuesses(draft, "spec", func(_ string, g guess) any { return g[0] })
}

// Next returns the variant to try after the API server has rejected v. It is the same as v, except
// that the invented strings within rejectedFields move on to their next candidates. If
// rejectedFields is empty, any invented string may move on. The fields are written as in the
// server's error, such as "spec.targets[1].url".
//
// ok is false if none of those strings has another candidate.
func (v Variant) Next(rejectedFields []string) (next Variant, ok bool) {
	suspects := v.guessesWithin(rejectedFields)

	advance := func(location string, g guess) any {
		if !slices.Contains(suspects, location) || len(g) == 1 {
			return g
		}

		// If the error could refer to several strings, this one may be fine, and may be the name of a
		// ConfigMap, say. In that case, move only to a candidate that still contains the word Invented.
		// That word is what stops the test from failing when a role's resourceNames lack the name.
		isSingledOut := len(suspects) == 1 || slices.Contains(locationsOf(rejectedFields), location)
		if isSingledOut || strings.Contains(g[1], Invented) {
			return g[1:]
		}
		return g
	}
	draft := replaceGuesses(v.draft, "spec", advance)
	if reflect.DeepEqual(draft, v.draft) {
		return Variant{}, false
	}

	next = v
	next.draft = draft
	next.Spec = resolve(draft)
	next.Name = nameOfChange(v.changed.path, v.changed.valueIn(next.Spec))
	return next, true
}

// guessesWithin returns the locations of v's invented strings that lie within fields. If fields is
// empty, it returns all of them.
func (v Variant) guessesWithin(fields []string) []string {
	var locations []string
	replaceGuesses(v.draft, "spec", func(location string, g guess) any {
		if len(fields) == 0 || isWithinAny(location, fields) {
			locations = append(locations, location)
		}
		return g
	})
	return locations
}

// isWithinAny reports whether location is one of fields or lies inside one. The latter matters
// because a rule on a struct, such as isURL(self.url), reports the struct as the field.
func isWithinAny(location string, fields []string) bool {
	return slices.ContainsFunc(locationsOf(fields), func(field string) bool {
		return location == field || strings.HasPrefix(location, field+".")
	})
}

// locationsOf converts the fields of an error to dotted form, because the server writes a map key
// as "labels.app" in some errors and as "labels[app]" in others.
func locationsOf(fields []string) []string {
	withoutBrackets := strings.NewReplacer("[", ".", "]", "")

	var locations []string
	for _, field := range fields {
		locations = append(locations, withoutBrackets.Replace(field))
	}
	return locations
}

// replaceGuesses returns a copy of value with replace applied to each guess. location is the
// position of value in the object. Unlike a path, it includes list indexes and map keys, as in
// "spec.targets.1.url".
func replaceGuesses(value any, location string, replace func(location string, g guess) any) any {
	switch value := value.(type) {
	case guess:
		return replace(location, value)
	case map[string]any:
		entries := maps.Clone(value)
		for key, entry := range value {
			entries[key] = replaceGuesses(entry, location+"."+key, replace)
		}
		return entries
	case []any:
		items := slices.Clone(value)
		for i, item := range value {
			items[i] = replaceGuesses(item, location+"."+strconv.Itoa(i), replace)
		}
		return items
	default:
		return value
	}
}
