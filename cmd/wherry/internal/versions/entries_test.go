// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package versions

import (
	"reflect"
	"testing"

	"sigs.k8s.io/kubebuilder/v4/pkg/model/resource"
)

// backupEntry returns the entry in PROJECT for a version of the kind Backup.
func backupEntry(version string, webhooks *resource.Webhooks) resource.Resource {
	return resource.Resource{GVK: resource.GVK{Group: "storage", Version: version, Kind: "Backup"}, Webhooks: webhooks}
}

func wantWebhooks(t *testing.T, got resource.Resource, wantVersion string, want *resource.Webhooks) {
	t.Helper()
	if got.Version != wantVersion || !reflect.DeepEqual(got.Webhooks, want) {
		t.Errorf("got version %s with %+v, want %s with %+v", got.Version, got.Webhooks, wantVersion, want)
	}
}

// A promotion moves the admission webhooks to the promoted version. The conversion stays with the hub.
func TestWebhooksAfterAPromotion(t *testing.T) {
	admission := resource.Webhooks{WebhookVersion: "v1", Defaulting: true, Validation: true, ValidationPath: "/check"}
	conversion := resource.Webhooks{WebhookVersion: "v1", Conversion: true, Spoke: []string{"v3"}}
	both := admission
	both.Conversion, both.Spoke = true, []string{"v3"}

	tests := map[string]struct {
		old, promoted         *resource.Webhooks
		keepWebhooks          bool
		wantOld, wantPromoted *resource.Webhooks
	}{
		"from the hub":      {old: new(both), wantOld: &conversion, wantPromoted: &admission},
		"to the hub":        {old: new(admission), promoted: new(conversion), wantPromoted: &both},
		"only a conversion": {old: new(conversion), wantOld: &conversion},
		"no webhooks":       {promoted: new(conversion), wantPromoted: &conversion},
		"webhooks are kept": {old: new(both), keepWebhooks: true, wantOld: &both},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			old, promoted := backupEntry("v1", tc.old), backupEntry("v2", tc.promoted)

			got := swapEntries([]resource.Resource{old, promoted}, old.GVK, promoted.GVK, tc.keepWebhooks)

			wantWebhooks(t, got[0], "v2", tc.wantPromoted)
			wantWebhooks(t, got[1], "v1", tc.wantOld)
		})
	}
}

// After a version is retired, the hub lists only the other remaining versions as spokes. If the hub
// itself is retired, the stored version takes over the conversion, and keeps its admission webhooks.
func TestWebhooksAfterARetirement(t *testing.T) {
	hubOf := func(spokes ...string) *resource.Webhooks {
		return &resource.Webhooks{WebhookVersion: "v1", Conversion: true, Spoke: spokes}
	}
	validatingHub := hubOf("v3")
	validatingHub.Validation = true

	// v1 is retired, and v2 is stored.
	tests := map[string]struct{ v1, v2, v3, wantV2, wantV3 *resource.Webhooks }{
		"hub":                         {v1: hubOf("v2", "v3"), wantV2: hubOf("v3")},
		"hub, with admission in v2":   {v1: hubOf("v2", "v3"), v2: &resource.Webhooks{Validation: true}, wantV2: validatingHub},
		"spoke of the stored version": {v2: hubOf("v1", "v3"), wantV2: hubOf("v3")},
		"spoke of a third version":    {v3: hubOf("v1", "v2"), wantV3: hubOf("v2")},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			retired, stored := backupEntry("v1", tc.v1), backupEntry("v2", tc.v2)
			otherKind := backupEntry("v2", hubOf("v1"))
			otherKind.Kind = "Restore"
			entries := []resource.Resource{retired, stored, backupEntry("v3", tc.v3), otherKind}

			got := withoutEntry(entries, retired, stored.GVK)

			wantWebhooks(t, got[0], "v2", tc.wantV2)
			wantWebhooks(t, got[1], "v3", tc.wantV3)
			wantWebhooks(t, got[2], "v2", hubOf("v1"))
		})
	}
}
