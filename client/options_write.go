// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package client

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"
)

// CreateOption is an option of Create.
type CreateOption interface {
	// ApplyToCreate applies the option to the given options.
	ApplyToCreate(*CreateOptions)
}

// UpdateOption is an option of Update.
type UpdateOption interface {
	// ApplyToUpdate applies the option to the given options.
	ApplyToUpdate(*UpdateOptions)
}

// PatchOption is an option of Patch.
type PatchOption interface {
	// ApplyToPatch applies the option to the given options.
	ApplyToPatch(*PatchOptions)
}

// ApplyOption is an option of Apply.
type ApplyOption interface {
	// ApplyToApply applies the option to the given options.
	ApplyToApply(*ApplyOptions)
}

// CreateOptions are the options of Create.
type CreateOptions struct {
	// DryRun holds metav1.DryRunAll for a dry run and is empty otherwise.
	DryRun []string

	// FieldManager is the name that owns the written fields in managedFields. Empty means a name derived from the user agent.
	FieldManager string

	// FieldValidation defines how the server treats unknown and duplicate fields: Ignore, Warn or Strict. Empty means
	// the server's default.
	FieldValidation string

	// DisableReadYourWritesConsistency lets later cached reads ignore this write until the cache has its event.
	DisableReadYourWritesConsistency bool

	// Raw is sent to the server. The fields above override it where they are set.
	Raw *metav1.CreateOptions
}

// ApplyOptions applies opts to o in order and returns o.
func (o *CreateOptions) ApplyOptions(opts []CreateOption) *CreateOptions {
	for _, opt := range opts {
		opt.ApplyToCreate(o)
	}
	return o
}

// ApplyToCreate copies the fields that are set to other.
func (o *CreateOptions) ApplyToCreate(other *CreateOptions) {
	setSlice(&other.DryRun, o.DryRun)
	set(&other.FieldManager, o.FieldManager)
	set(&other.FieldValidation, o.FieldValidation)
	set(&other.DisableReadYourWritesConsistency, o.DisableReadYourWritesConsistency)
	set(&other.Raw, o.Raw)
}

// AsCreateOptions returns the options to send to the API server. A nil receiver means no options.
func (o *CreateOptions) AsCreateOptions() *metav1.CreateOptions {
	if o == nil {
		return &metav1.CreateOptions{}
	}
	raw := copyRaw(o.Raw)
	setSlice(&raw.DryRun, o.DryRun)
	set(&raw.FieldManager, o.FieldManager)
	set(&raw.FieldValidation, o.FieldValidation)
	return raw
}

// UpdateOptions are the options of Update. The fields have the same meaning as in CreateOptions.
type UpdateOptions struct {
	// DryRun holds metav1.DryRunAll for a dry run and is empty otherwise.
	DryRun []string
	// FieldManager is the name that owns the written fields in managedFields.
	FieldManager string
	// FieldValidation is Ignore, Warn or Strict.
	FieldValidation string
	// DisableReadYourWritesConsistency lets later cached reads ignore this write until the cache has its event.
	DisableReadYourWritesConsistency bool
	// Raw is sent to the server. The fields above override it where they are set.
	Raw *metav1.UpdateOptions
	// SkipUnchanged overrides CacheOptions.SkipUnchangedWrites.
	SkipUnchanged *bool
}

// ApplyOptions applies opts to o in order and returns o.
func (o *UpdateOptions) ApplyOptions(opts []UpdateOption) *UpdateOptions {
	for _, opt := range opts {
		opt.ApplyToUpdate(o)
	}
	return o
}

// ApplyToUpdate copies the fields that are set to other.
func (o *UpdateOptions) ApplyToUpdate(other *UpdateOptions) {
	setSlice(&other.DryRun, o.DryRun)
	set(&other.FieldManager, o.FieldManager)
	set(&other.FieldValidation, o.FieldValidation)
	set(&other.DisableReadYourWritesConsistency, o.DisableReadYourWritesConsistency)
	set(&other.Raw, o.Raw)
	set(&other.SkipUnchanged, o.SkipUnchanged)
}

// AsUpdateOptions returns the options to send to the API server. A nil receiver means no options.
func (o *UpdateOptions) AsUpdateOptions() *metav1.UpdateOptions {
	if o == nil {
		return &metav1.UpdateOptions{}
	}
	raw := copyRaw(o.Raw)
	setSlice(&raw.DryRun, o.DryRun)
	set(&raw.FieldManager, o.FieldManager)
	set(&raw.FieldValidation, o.FieldValidation)
	return raw
}

// PatchOptions are the options of Patch. The fields have the same meaning as in CreateOptions.
type PatchOptions struct {
	// DryRun holds metav1.DryRunAll for a dry run and is empty otherwise.
	DryRun []string
	// Force takes over fields that other managers own. Only a server-side apply may set it.
	Force *bool
	// FieldManager is the name that owns the written fields in managedFields. It is required for a server-side apply.
	FieldManager string
	// FieldValidation is Ignore, Warn or Strict.
	FieldValidation string
	// DisableReadYourWritesConsistency lets later cached reads ignore this write until the cache has its event.
	DisableReadYourWritesConsistency bool
	// Raw is sent to the server. The fields above override it where they are set.
	Raw *metav1.PatchOptions
	// SkipUnchanged overrides CacheOptions.SkipUnchangedWrites.
	SkipUnchanged *bool
}

// ApplyOptions applies opts to o in order and returns o.
func (o *PatchOptions) ApplyOptions(opts []PatchOption) *PatchOptions {
	for _, opt := range opts {
		opt.ApplyToPatch(o)
	}
	return o
}

// ApplyToPatch copies the fields that are set to other.
func (o *PatchOptions) ApplyToPatch(other *PatchOptions) {
	setSlice(&other.DryRun, o.DryRun)
	set(&other.Force, o.Force)
	set(&other.FieldManager, o.FieldManager)
	set(&other.FieldValidation, o.FieldValidation)
	set(&other.DisableReadYourWritesConsistency, o.DisableReadYourWritesConsistency)
	set(&other.Raw, o.Raw)
	set(&other.SkipUnchanged, o.SkipUnchanged)
}

// AsPatchOptions returns the options to send to the API server. A nil receiver means no options.
func (o *PatchOptions) AsPatchOptions() *metav1.PatchOptions {
	if o == nil {
		return &metav1.PatchOptions{}
	}
	raw := copyRaw(o.Raw)
	setSlice(&raw.DryRun, o.DryRun)
	set(&raw.Force, o.Force)
	set(&raw.FieldManager, o.FieldManager)
	set(&raw.FieldValidation, o.FieldValidation)
	return raw
}

// ApplyOptions are the options of Apply. The fields have the same meaning as in PatchOptions. There is no field
// validation, because the server always validates an apply strictly.
type ApplyOptions struct {
	// DryRun holds metav1.DryRunAll for a dry run and is empty otherwise.
	DryRun []string
	// Force takes over fields that other managers own, instead of failing with a conflict.
	Force *bool
	// FieldManager is the name that owns the applied fields in managedFields. It is required.
	FieldManager string
	// DisableReadYourWritesConsistency lets later cached reads ignore this write until the cache has its event.
	DisableReadYourWritesConsistency bool
	// SkipUnchanged overrides CacheOptions.SkipUnchangedWrites.
	SkipUnchanged *bool
}

// ApplyOptions applies opts to o in order and returns o.
func (o *ApplyOptions) ApplyOptions(opts []ApplyOption) *ApplyOptions {
	for _, opt := range opts {
		opt.ApplyToApply(o)
	}
	return o
}

// ApplyToApply copies the fields that are set to other.
func (o *ApplyOptions) ApplyToApply(other *ApplyOptions) {
	setSlice(&other.DryRun, o.DryRun)
	set(&other.Force, o.Force)
	set(&other.FieldManager, o.FieldManager)
	set(&other.DisableReadYourWritesConsistency, o.DisableReadYourWritesConsistency)
	set(&other.SkipUnchanged, o.SkipUnchanged)
}

// AsPatchOptions returns the options to send to the API server. A nil receiver means no options.
func (o *ApplyOptions) AsPatchOptions() *metav1.PatchOptions {
	if o == nil {
		return &metav1.PatchOptions{}
	}
	return &metav1.PatchOptions{DryRun: o.DryRun, Force: o.Force, FieldManager: o.FieldManager}
}

// set sets target to value unless value is the zero value.
func set[T comparable](target *T, value T) {
	var zero T
	if value != zero {
		*target = value
	}
}

// setSlice sets target to value unless value is nil.
func setSlice[T any](target *[]T, value []T) {
	if value != nil {
		*target = value
	}
}

// copyRaw returns a copy of the Raw options of a caller, or empty options for nil. The caller's options must
// not change.
func copyRaw[T any](raw *T) *T {
	return new(ptr.Deref(raw, *new(T)))
}
