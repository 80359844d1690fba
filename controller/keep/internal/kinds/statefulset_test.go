// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package kinds

import (
	"testing"
)

func TestReplacementMayLeaveOutDefaultsAndOwnFields(t *testing.T) {
	const ours, theirs = `{manager: us, fieldsV1: {"f:ordinals": {}}}`, `{manager: kubectl, fieldsV1: {"f:ordinals": {}}}`
	for _, test := range []struct {
		managers, old, next string
		fits                bool
	}{
		{"", "", "", true},
		{"", "replicas: 1", "", true},
		{"", "replicas: 0", "", false},
		{"", "volumeClaimTemplates: [{spec: {volumeMode: Filesystem}}]", "volumeClaimTemplates: [{}]", true},
		{"", "volumeClaimTemplates: [{spec: {volumeMode: Block}}]", "volumeClaimTemplates: [{}]", false},
		{"", "volumeClaimTemplates: [{metadata: {name: a}}]", "volumeClaimTemplates: [{metadata: {name: b}}]", false},
		{"{manager: a}, {manager: b, fieldsV1: {}}, " + ours, "ordinals: {start: 5}", "", true},
		{ours + ", " + theirs, "ordinals: {start: 5}", "", false},
		{theirs, "ordinals: {start: 5}", "ordinals: {start: 0}", true},
	} {
		old := parse[StatefulSetFields](t, "{metadata: {managedFields: [%s]}, spec: {%s}}", test.managers, test.old)
		err := CheckReplacement("us", old, parse[StatefulSetFields](t, "{spec: {%s}}", test.next))
		if (err == nil) != test.fits {
			t.Errorf("%+v: got %v", test, err)
		}
	}
}
