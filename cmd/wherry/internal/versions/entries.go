// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package versions

import (
	"cmp"
	"slices"

	"sigs.k8s.io/kubebuilder/v4/pkg/model/resource"
)

// swapEntries updates the entries of the PROJECT file for a promotion. It moves the controller to
// the promoted version, and also the admission webhooks unless keepWebhooks is set.
func swapEntries(entries []resource.Resource, from, to resource.GVK, keepWebhooks bool) []resource.Resource {
	old, promoted := entry(entries, from), entry(entries, to)
	if !promoted.HasController() {
		promoted.Controller, promoted.Controllers = old.Controller, old.Controllers
		old.Controller, old.Controllers = false, nil
	}

	if oldWebhooks := old.Webhooks; oldWebhooks != nil && !keepWebhooks {
		promotedWebhooks := cmp.Or(promoted.Webhooks, &resource.Webhooks{})
		promoted.Webhooks = withAdmission(*promotedWebhooks, *oldWebhooks)
		old.Webhooks = withAdmission(*oldWebhooks, resource.Webhooks{})
	}

	// The two entries trade places, because a new kind gets the version of the first entry.
	*old, *promoted = *promoted, *old
	return entries
}

// withoutEntry returns the entries of the PROJECT file without old. If old is the hub, the stored
// version becomes the hub.
func withoutEntry(entries []resource.Resource, old resource.Resource, stored resource.GVK) []resource.Resource {
	if old.HasConversionWebhook() {
		hub := entry(entries, stored)
		hub.Webhooks = withAdmission(*old.Webhooks, *cmp.Or(hub.Webhooks, &resource.Webhooks{}))
	}

	entries = slices.DeleteFunc(entries, func(r resource.Resource) bool { return r.IsEqualTo(old.GVK) })

	// The hub must list neither the removed version nor itself as a spoke.
	for _, r := range entries {
		if r.Kind == old.Kind && r.QualifiedGroup() == old.QualifiedGroup() && r.HasConversionWebhook() {
			r.Webhooks.Spoke = slices.DeleteFunc(r.Webhooks.Spoke, func(v string) bool { return v == old.Version || v == r.Version })
		}
	}
	return entries
}

// entry returns a pointer to the entry for gvk, which must exist.
func entry(entries []resource.Resource, gvk resource.GVK) *resource.Resource {
	return &entries[slices.IndexFunc(entries, func(r resource.Resource) bool { return r.IsEqualTo(gvk) })]
}

// withAdmission combines the conversion settings of its first argument with the defaulting and
// validation settings of its second. It returns nil if the result has no webhook.
func withAdmission(conversion, admission resource.Webhooks) *resource.Webhooks {
	admission.WebhookVersion = "v1"
	admission.Conversion, admission.Spoke = conversion.Conversion, conversion.Spoke
	if !admission.Conversion && !admission.Defaulting && !admission.Validation {
		return nil
	}
	return &admission
}
