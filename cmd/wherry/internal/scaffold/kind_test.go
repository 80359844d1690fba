// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package scaffold

import (
	"testing"

	"sigs.k8s.io/kubebuilder/v4/pkg/model/resource"
)

// A new kind gets a plural that the API server accepts, even if its name is an acronym. A plural
// that kubebuilder gets right, or that the user has chosen, is used as it is.
func TestPluralOfANewKind(t *testing.T) {
	tests := map[string]struct{ kind, pluralFlag, want string }{
		"acronym that ends in S":      {kind: "DNS", want: "dnses"},
		"such an acronym, mixed case": {kind: "Dns", want: "dnses"},
		"acronym with five letters":   {kind: "HTTPS", want: "httpses"},

		"ordinary kind":          {kind: "Backup", want: "backups"},
		"kind that ends in y":    {kind: "BackupPolicy", want: "backuppolicies"},
		"single letter":          {kind: "S", want: "s"},
		"other acronym":          {kind: "VPN", want: "vpns"},
		"begins with an acronym": {kind: "DNSZone", want: "dnszones"},
		"ends in an acronym":     {kind: "ExternalDNS", want: "externaldns"},

		"--plural":                {kind: "Redis", pluralFlag: "redis-servers", want: "redis-servers"},
		"--plural for an acronym": {kind: "DNS", pluralFlag: "dns", want: "dns"},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			entry := newResource(resource.GVK{Kind: tc.kind}, tc.pluralFlag, true)

			if entry.Plural != tc.want {
				t.Errorf("plural of %s = %q, want %q", tc.kind, entry.Plural, tc.want)
			}
		})
	}
}
