// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package project

// ForeignWebhook describes the admission webhooks of a kind that the project does not define.
type ForeignWebhook struct {
	// Exempt lists the namespaces for which the webhooks are not called. It is empty if no
	// namespaceSelector applies to the kind.
	Exempt []string

	// IgnoreFailure sets failurePolicy=ignore, which admits writes while the operator is down.
	IgnoreFailure bool

	// Subresources lists the subresources that are also validated, because their requests change the
	// spec and carry the whole object. Only Pods have any.
	Subresources []string

	// Unseen is a sentence for a comment in the generated code. It names a subresource through
	// which the spec can change without validation, and is empty if none is known.
	Unseen string

	// Sample is a valid object for the generated test, as YAML. It sets metadata.name only if the
	// kind requires a particular name.
	Sample string
}
