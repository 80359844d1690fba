// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package statefulset

import (
	"fmt"
	"testing"

	"github.com/wherry-dev/wherry/internal/expect"
)

// A StatefulSet may be replaced only by one that takes over the same Pods and PVCs. So the new spec
// may omit a field only if it had its default value, or if nobody but our field manager has set it.
func TestReplacementMayLeaveOutDefaultsAndOwnFields(t *testing.T) {
	const (
		setByUs           = `{manager: us, fieldsV1: {"f:ordinals": {}}}`
		setByKubectl      = `{manager: kubectl, fieldsV1: {"f:ordinals": {}}}`
		unrelatedManagers = `{manager: a}, {manager: b, fieldsV1: {}}`
	)
	tests := map[string]struct {
		managedFields, oldSpec, newSpec string // YAML
		wantErr                         string // a substring, or empty for no error
	}{
		"empty specs":                {},
		"omits the default replicas": {oldSpec: "replicas: 1"},
		"omits other replicas":       {oldSpec: "replicas: 0", wantErr: "set the number of replicas"},
		"omits the default volumeMode": {
			oldSpec: "volumeClaimTemplates: [{spec: {volumeMode: Filesystem}}]",
			newSpec: "volumeClaimTemplates: [{}]",
		},
		"omits another volumeMode": {
			oldSpec: "volumeClaimTemplates: [{spec: {volumeMode: Block}}]",
			newSpec: "volumeClaimTemplates: [{}]",
			wantErr: "only the size of the claim template",
		},
		"renames a claim template": {
			oldSpec: "volumeClaimTemplates: [{metadata: {name: a}}]",
			newSpec: "volumeClaimTemplates: [{metadata: {name: b}}]",
			wantErr: "only the size of the claim template",
		},
		"omits ordinals that only we have set": {
			managedFields: unrelatedManagers + ", " + setByUs,
			oldSpec:       "ordinals: {start: 5}",
		},
		"omits ordinals that kubectl has set too": {
			managedFields: setByUs + ", " + setByKubectl,
			oldSpec:       "ordinals: {start: 5}",
			wantErr:       "set ordinals.start",
		},
		"explicitly overrides the ordinals of kubectl": {
			managedFields: setByKubectl,
			oldSpec:       "ordinals: {start: 5}",
			newSpec:       "ordinals: {start: 0}",
		},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			const oldYAML = "{metadata: {managedFields: [%s]}, spec: {%s}}"
			old := parseYAML[Fields](t, oldYAML, tc.managedFields, tc.oldSpec)
			replacement := parseYAML[Fields](t, "{spec: {%s}}", tc.newSpec)

			err := CheckReplacement("us", old, replacement)

			if tc.wantErr == "" {
				expect.ErrorIs(t, "CheckReplacement", err, nil)
			} else {
				expect.Contains(t, "error", fmt.Sprint(err), tc.wantErr)
			}
		})
	}
}
