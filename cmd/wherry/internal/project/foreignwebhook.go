// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package project

// ForeignWebhook holds the settings that the templates need to generate admission webhooks for a
// kind that the project does not define, such as Pod.
type ForeignWebhook struct {
	// Exempt lists the namespaces for which the webhooks are not called. It is empty if no
	// namespaceSelector applies to the kind.
	Exempt []string

	// IgnoreFailure sets failurePolicy=ignore, which admits writes while the operator is down.
	IgnoreFailure bool

	// Subresources lists the subresources that are also validated, because their requests change the
	// spec and carry the whole object. Only Pods have any.
	Subresources []string

	// Unseen warns about changes that the webhook never sees. It is a sentence for a comment in the
	// generated code, and names a subresource, such as scale, through which the spec can change
	// without validation. It is empty if none is known.
	Unseen string

	// Sample is a valid object for the generated test, as YAML. It sets metadata.name only if the
	// kind requires a particular name.
	Sample string
}
