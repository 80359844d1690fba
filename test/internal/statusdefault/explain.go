// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package statusdefault explains why the API server rejected the default for a CRD's status.
// Wherry's scaffolded types include this default, so users can break it without knowing that it
// exists.
package statusdefault

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
)

const (
	// defaultPath is the location of the default in the schema of one version.
	defaultPath = ".openAPIV3Schema.properties[status].default"

	introduction = "The status has a default, from the marker +kubebuilder:default above the field Status, " +
		"and that default must be a valid status."
	conclusion = "Then regenerate the CRD; in a project created by wherry new, run make generate."

	makeOptional = "In the Go type, write // +optional above %s, in place of any marker that makes it required."
	addField     = "Add this field to the status type, with the marker // +optional: " +
		"ObservedGeneration int64 `json:\"observedGeneration,omitempty\"`"
	removeUnknown = "The default has a field that is not in the status type: add it to the type, or remove it from the default."
	allowValue    = "status.observedGeneration must be an int64 that accepts the default value: " +
		"remove the validation that rejects it, such as Minimum or a CEL rule."
	guardRule = "A CEL rule reads a field that is not in the default. " +
		"Check each optional field with has() first, as in: !has(self.phase) || self.phase != 'Unknown'"
	relaxValidation = "Change the validation that is reported above so that it accepts the default, or change the default. " +
		"A rule on the status, or a marker such as MinProperties, must also hold before the controller has written the status."
)

// Explain appends suggested fixes to err if it is the API server's rejection of a CRD's status
// default. Any other value, including nil, is returned unchanged.
func Explain(err error) error {
	statusErr, ok := errors.AsType[*apierrors.StatusError](err)
	if !ok || statusErr.ErrStatus.Details == nil {
		return err
	}

	var required, fixes []string
	for _, cause := range statusErr.ErrStatus.Details.Causes {
		_, field, inDefault := strings.Cut(cause.Field, defaultPath)
		switch {
		case !inDefault:
		case cause.Message == "Required value": // a CEL rule with this reason adds its own message
			required = append(required, "status"+field)
		default:
			fixes = append(fixes, fixFor(field, cause.Message))
		}
	}

	if len(required) > 0 {
		fixes = append(fixes, fmt.Sprintf(makeOptional, strings.Join(distinct(required), " and ")))
	}
	if len(fixes) == 0 {
		return err
	}
	return fmt.Errorf("%w\n%s\n- %s\n%s", err, introduction, strings.Join(distinct(fixes), "\n- "), conclusion)
}

// fixFor returns the fix for an invalid value. field is its path in the status, such as ".phase",
// or empty for the whole status.
func fixFor(field, message string) string {
	hasUnknownFields := strings.HasSuffix(message, "must not have unknown fields")

	// The server's message quotes the whole default, without saying which field is unknown. If the
	// default contains only observedGeneration, it must be that one.
	hasOnlyGeneration := strings.Contains(message, `{"observedGeneration":-1}`)

	switch {
	case hasUnknownFields && hasOnlyGeneration:
		return addField
	case hasUnknownFields:
		return removeUnknown
	case strings.Contains(message, "no such key"):
		return guardRule
	case field == ".observedGeneration":
		return allowValue
	}
	return relaxValidation
}

// distinct sorts texts and removes duplicates, because each version may report the same error.
func distinct(texts []string) []string {
	return slices.Compact(slices.Sorted(slices.Values(texts)))
}
