// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package roundtrip

import (
	"strings"
	"testing"

	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

// Each case in this file is a kind with two versions, named "own" and "other". The object starts in
// "own", with a value in every field: true for a Boolean, and a positive number for an integer.
//
// The conversions below modify a JSON object in place, and their second argument is the version to
// convert to. Most end with omitZeros, which does what omitempty does to fields that are not
// pointers.

// renameField returns a conversion for a field that has a different name in each version.
func renameField(ownName, otherName string) func(map[string]any, string) error {
	return func(object map[string]any, toVersion string) error {
		if toVersion == "other" {
			object[otherName] = object[ownName]
			delete(object, ownName)
		} else {
			object[ownName] = object[otherName]
			delete(object, otherName)
		}
		omitZeros(object)
		return nil
	}
}

// retainAsWipePointer converts retain: true to wipe: false. Both are pointers, so Go keeps a false.
func retainAsWipePointer(object map[string]any, toVersion string) error {
	if toVersion == "other" {
		object["wipe"] = object["retain"] != true
		delete(object, "retain")
	} else {
		object["retain"] = object["wipe"] != true
		delete(object, "wipe")
	}
	return nil
}

// retainAsWipe converts retain: true to wipe: false, which Go omits.
func retainAsWipe(object map[string]any, toVersion string) error {
	err := retainAsWipePointer(object, toVersion)
	omitZeros(object)
	return err
}

// retainAsPolicy converts retain: true to policy: {wipe: false}. That struct has only zero values,
// so omitzero omits all of it.
func retainAsPolicy(object map[string]any, toVersion string) error {
	if toVersion == "other" {
		if object["retain"] != true {
			object["policy"] = map[string]any{"wipe": true}
		}
		delete(object, "retain")
	} else {
		if object["policy"] == nil {
			object["retain"] = true
		}
		delete(object, "policy")
	}
	return nil
}

// pausedAsReplicas converts paused: true to replicas: 0, which Go omits.
func pausedAsReplicas(object map[string]any, toVersion string) error {
	if toVersion == "other" {
		if object["paused"] != true {
			object["replicas"] = int64(1)
		}
		delete(object, "paused")
	} else {
		object["paused"] = object["replicas"] == nil
		delete(object, "replicas")
	}
	return nil
}

// appendTag is the conversion for an image whose tag has a field of its own in the other version.
func appendTag(object map[string]any, toVersion string) error {
	tag, hasTag := object["tag"].(string)
	if toVersion == "own" && hasTag {
		object["image"] = object["image"].(string) + ":" + tag
		delete(object, "tag")
	}
	return nil
}

// If the other version holds a value as false or 0 under another name, its default must not replace
// that value. The report names the lost field and the default.
func TestDefaultOfARenamedFieldIsFound(t *testing.T) {
	tests := []zeroCase{
		{
			name:        "true becomes a false",
			fields:      "retain: {type: boolean}",
			otherFields: "wipe: {type: boolean, default: true}",
			convert:     retainAsWipe,
			want:        "retain is lost (other has a default for wipe)",
		},
		{
			name:        "true becomes a false, and the sample does not have that true",
			fields:      "retain: {type: boolean}",
			otherFields: "wipe: {type: boolean, default: true}",
			sample:      map[string]any{"retain": false},
			convert:     retainAsWipe,
			want:        "retain changed from true to false (other has a default for wipe)",
		},
		{
			name:        "true becomes an empty struct",
			fields:      "retain: {type: boolean}",
			otherFields: "policy: {type: object, default: {wipe: true}, properties: {wipe: {type: boolean}}}",
			convert:     retainAsPolicy,
			want:        "retain is lost (other has a default for policy)",
		},
		{
			name:        "true becomes a 0",
			fields:      "paused: {type: boolean}",
			otherFields: "replicas: {type: integer, default: 1}",
			convert:     pausedAsReplicas,
			want:        "paused changed from true to false (other has a default for replicas)",
		},
		{
			name:        "false gets another name",
			fields:      "purge: {type: boolean}",
			otherFields: "wipe: {type: boolean, default: true}",
			convert:     renameField("purge", "wipe"),
			want:        "purge changed from false to true (other has a default for wipe)",
		},
		{
			name:        "false has a default in both versions, and is reported once",
			fields:      "purge: {type: boolean, default: true}",
			otherFields: "wipe: {type: boolean, default: true}",
			convert:     renameField("purge", "wipe"),
			want:        "purge changed from false to true",
		},
		{
			name:        "0 gets another name",
			fields:      "tries: {type: integer, minimum: 0}",
			otherFields: "retries: {type: integer, minimum: 0, default: 3}",
			convert:     renameField("tries", "retries"),
			want:        "tries changed from 0 to 3 (other has a default for retries)",
		},
		{
			name:        "0 gets another name, which has no minimum",
			fields:      "tries: {type: integer, minimum: 0}",
			otherFields: "retries: {type: integer, default: 3}",
			convert:     renameField("tries", "retries"),
			want:        "tries changed from 0 to 3 (other has a default for retries)",
		},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			lines, err := test.changedZeros(t)

			harness.Must(t, err)
			expect.Equal(t, "reported changes", strings.Join(lines, "\n"), test.want)
		})
	}
}

// A default of the other version is not reported unless it replaces a value that users can write.
func TestHarmlessDefaultIsNotReported(t *testing.T) {
	tests := []zeroCase{
		{
			name:        "a pointer keeps the false",
			fields:      "retain: {type: boolean}",
			otherFields: "wipe: {type: boolean, default: true}",
			convert:     retainAsWipePointer,
		},
		{
			name:        "the default is false too",
			fields:      "retain: {type: boolean}",
			otherFields: "wipe: {type: boolean, default: false}",
			convert:     retainAsWipe,
		},
		{
			name:        "the default belongs to an unrelated field",
			fields:      "retain: {type: boolean}",
			otherFields: "wipe: {type: boolean}, retries: {type: integer, minimum: 0, default: 3}",
			convert:     retainAsWipe,
		},
		{
			name:        "the default completes a string",
			fields:      "image: {type: string}",
			otherFields: "image: {type: string}, tag: {type: string, default: latest}",
			convert:     appendTag,
		},
		{
			name:        "the test has an exception for the field",
			fields:      "retain: {type: boolean}",
			otherFields: "wipe: {type: boolean, default: true}",
			except:      []string{"retain"},
			convert:     retainAsWipe,
		},
		{
			name:        "the other version is no longer served",
			fields:      "retain: {type: boolean}",
			otherFields: "wipe: {type: boolean, default: true}",
			retired:     true,
			convert:     retainAsWipe,
		},
		{
			name:        "the own version forbids false",
			fields:      "purge: {type: boolean, enum: [true]}",
			otherFields: "wipe: {type: boolean, default: true}",
			convert:     renameField("purge", "wipe"),
		},
		{
			name:        "the other version forbids 0",
			fields:      "tries: {type: integer, minimum: 0}",
			otherFields: "retries: {type: integer, minimum: 1, default: 3}",
			convert:     renameField("tries", "retries"),
		},
		{
			name:        "no minimum says that 0 has a meaning",
			fields:      "tries: {type: integer}",
			otherFields: "retries: {type: integer, minimum: 0, default: 3}",
			convert:     renameField("tries", "retries"),
		},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			lines, err := test.changedZeros(t)

			harness.Must(t, err)
			expect.Equal(t, "reported changes", lines, nil)
		})
	}
}
