// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package versions

import (
	"slices"

	"sigs.k8s.io/kubebuilder/v4/pkg/model/resource"
)

// swapEntries updates the entries of the PROJECT file for a promotion, in which from is the old
// stored version and to is the new one. It moves the controller to the promoted version's entry,
// and also the admission webhooks unless keepWebhooks is set.
func swapEntries(entries []resource.Resource, from, to resource.GVK, keepWebhooks bool) []resource.Resource {
	old, promoted := entry(entries, from), entry(entries, to)
	if !promoted.HasController() {
		promoted.Controller, promoted.Controllers = old.Controller, old.Controllers
		old.Controller, old.Controllers = false, nil
	}

	if old.Webhooks != nil && !keepWebhooks {
		moveAdmission(old, promoted)
	}

	// Swap the two entries, because a new kind defaults to the version of the first entry.
	*old, *promoted = *promoted, *old
	return entries
}

// withoutEntry returns the entries of the PROJECT file without old, the version that is being
// retired. If old is the hub, through which all other versions are converted, the stored version
// takes over that role.
func withoutEntry(entries []resource.Resource, old resource.Resource, stored resource.GVK) []resource.Resource {
	if old.HasConversionWebhook() {
		copyConversion(&old, entry(entries, stored))
	}

	entries = slices.DeleteFunc(entries, func(r resource.Resource) bool { return r.IsEqualTo(old.GVK) })

	// The hub must list neither the removed version nor itself as a spoke.
	for i := range entries {
		r := &entries[i]
		isHub := r.Kind == old.Kind && r.QualifiedGroup() == old.QualifiedGroup() && r.HasConversionWebhook()
		if isHub {
			r.Webhooks.Spoke = slices.DeleteFunc(r.Webhooks.Spoke, func(v string) bool { return v == old.Version || v == r.Version })
		}
	}
	return entries
}

// entry returns a pointer to the entry for gvk, which must exist.
func entry(entries []resource.Resource, gvk resource.GVK) *resource.Resource {
	return &entries[slices.IndexFunc(entries, func(r resource.Resource) bool { return r.IsEqualTo(gvk) })]
}

// moveAdmission moves the defaulting and validation settings from one entry to another. Each entry
// keeps its own conversion settings.
func moveAdmission(from, to *resource.Resource) {
	source, target := webhooksOf(from), webhooksOf(to)
	target.Defaulting, target.DefaultingPath = source.Defaulting, source.DefaultingPath
	target.Validation, target.ValidationPath = source.Validation, source.ValidationPath

	setWebhooks(to, target)
	setWebhooks(from, resource.Webhooks{Conversion: source.Conversion, Spoke: source.Spoke})
}

// copyConversion copies the conversion settings from one entry to another, preserving the target's
// defaulting and validation settings.
func copyConversion(from, to *resource.Resource) {
	source, target := webhooksOf(from), webhooksOf(to)
	target.Conversion, target.Spoke = source.Conversion, source.Spoke
	setWebhooks(to, target)
}

// webhooksOf returns a copy of the entry's webhook settings, which is zero if it has none.
func webhooksOf(r *resource.Resource) resource.Webhooks {
	if r.Webhooks == nil {
		return resource.Webhooks{}
	}
	return *r.Webhooks
}

// setWebhooks replaces the entry's webhook settings, or removes them if they enable no webhook.
func setWebhooks(r *resource.Resource, webhooks resource.Webhooks) {
	if !webhooks.Conversion && !webhooks.Defaulting && !webhooks.Validation {
		r.Webhooks = nil
		return
	}
	webhooks.WebhookVersion = "v1"
	r.Webhooks = &webhooks
}
