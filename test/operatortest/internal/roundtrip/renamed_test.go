// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package roundtrip

import (
	"strings"
	"testing"

	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

// A renaming is a conversion that moves one field.
type renaming struct {
	own, other string
	negates    bool
	isPointer  bool // so Go does not omit false or 0
}

func (r renaming) convert(object map[string]any, version string) error {
	from, to := r.own, r.other
	if version == "own" {
		from, to = to, from
	}

	object[to] = object[from]
	if r.negates {
		object[to] = object[from] != true
	}
	delete(object, from)

	if !r.isPointer {
		omitZeros(object)
	}
	return nil
}

// retainAsPolicy converts retain: true to a struct with wipe: false, which omitzero leaves out.
func retainAsPolicy(object map[string]any, version string) error {
	wipes := object["retain"] != true
	if version == "own" {
		wipes = object["policy"] != nil
	}
	delete(object, "retain")
	delete(object, "policy")

	switch {
	case version == "own" && !wipes:
		object["retain"] = true
	case version != "own" && wipes:
		object["policy"] = map[string]any{"wipe": true}
	}
	return nil
}

// pausedAsReplicas converts paused: true to replicas: 0, which Go omits.
func pausedAsReplicas(object map[string]any, version string) error {
	if version == "own" {
		object["paused"] = object["replicas"] == nil
		delete(object, "replicas")
		return nil
	}

	if object["paused"] != true {
		object["replicas"] = int64(1)
	}
	delete(object, "paused")
	return nil
}

// joinTag is the conversion for an image whose tag has a field of its own in the other version.
func joinTag(object map[string]any, version string) error {
	if tag, ok := object["tag"].(string); ok && version == "own" {
		object["image"] = object["image"].(string) + ":" + tag
		delete(object, "tag")
	}
	return nil
}

// A default of the other version must not replace a value that it holds under another name.
func TestDefaultOfARenamedField(t *testing.T) {
	const retain, wipe = "retain: {type: boolean}", "wipe: {type: boolean, default: true}"
	const cause = " (other has a default for wipe)"
	negated := renaming{own: "retain", other: "wipe", negates: true}.convert
	negatedPointer := renaming{own: "retain", other: "wipe", negates: true, isPointer: true}.convert
	renamed := renaming{own: "purge", other: "wipe"}.convert
	renamedNumber := renaming{own: "tries", other: "retries"}.convert

	tests := []zeroCase{
		{name: "negated", fields: retain, otherFields: wipe, convert: negated, want: "retain is lost" + cause},
		{
			name: "negated, and false in the sample", fields: retain, otherFields: wipe, convert: negated,
			sample: map[string]any{"retain": false},
			want:   "retain changed from true to false" + cause,
		},
		{
			name: "Boolean", fields: "purge: {type: boolean}", otherFields: wipe, convert: renamed,
			want: "purge changed from false to true" + cause,
		},
		{
			name: "number", fields: "tries: {type: integer, minimum: 0}", otherFields: retries, convert: renamedNumber,
			want: "tries changed from 0 to 3 (other has a default for retries)",
		},
		{
			name: "minimum in one version", fields: "tries: {type: integer, minimum: 0}",
			otherFields: "retries: {type: integer, default: 3}", convert: renamedNumber,
			want: "tries changed from 0 to 3 (other has a default for retries)",
		},
		{
			name: "default of a struct", fields: retain, convert: retainAsPolicy,
			otherFields: "policy: {type: object, default: {wipe: true}, properties: {wipe: {type: boolean}}}",
			want:        "retain is lost (other has a default for policy)",
		},
		{
			name: "Boolean as a number", fields: "paused: {type: boolean}", convert: pausedAsReplicas,
			otherFields: "replicas: {type: integer, default: 1}",
			want:        "paused changed from true to false (other has a default for replicas)",
		},
		{name: "default in both versions", fields: purge, otherFields: wipe, convert: renamed, want: "purge changed from false to true"},

		{name: "pointer", fields: retain, otherFields: wipe, convert: negatedPointer},
		{name: "default is false", fields: retain, otherFields: "wipe: {type: boolean, default: false}", convert: negated},
		{name: "default of a new field", fields: retain, otherFields: "wipe: {type: boolean}," + retries, convert: negated},
		{name: "in except", fields: retain, otherFields: wipe, convert: negated, except: []string{"retain"}},
		{name: "version is not served", fields: retain, otherFields: wipe, convert: negated, retired: true},
		{name: "false is forbidden", fields: "purge: {type: boolean, enum: [true]}", otherFields: wipe, convert: renamed},
		{
			name: "0 is forbidden in the other version", fields: "tries: {type: integer, minimum: 0}",
			otherFields: "retries: {type: integer, minimum: 1, default: 3}", convert: renamedNumber,
		},
		{
			name: "default for a part of a string", fields: "image: {type: string}",
			otherFields: "image: {type: string}, tag: {type: string, default: latest}", convert: joinTag,
		},
		{name: "number without a minimum", fields: "tries: {type: integer}", otherFields: retries, convert: renamedNumber},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			got, err := test.changedZeros(t)

			harness.Must(t, err)
			expect.Equal(t, "changes", strings.Join(got, "\n"), test.want)
		})
	}
}
