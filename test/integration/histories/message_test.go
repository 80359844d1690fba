// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package histories

import (
	"fmt"
	"regexp"
	"strings"
)

// failureMessage describes the failure of a shrunk history, in the form that the patterns in
// accepted_test.go match.
func failureMessage(h history, symptom, detail string) string {
	return fmt.Sprintf("%s | %s | %s", h.cause(symptom), h, detail)
}

// cause returns the first part of a failure message: the symptom, with the scenario and the fields
// that are left in the shrunk history.
func (h history) cause(symptom string) string {
	differs := strings.HasPrefix(symptom, "differs:")
	namesItsCause := strings.Contains(symptom, "an empty object") || strings.Contains(symptom, "an old release's fields")

	switch {
	case differs && h.scenario() == "rollback ":
		return "after a rollback"
	case differs && len(h.steps) == 1 && len(h.variedFields()) == 0:
		return "differs: " + h.Kind + " as created"
	case differs && !namesItsCause:
		return h.scenario() + "differs: " + shortPath(strings.Join(h.variedFields(), " "))
	}
	return h.scenario() + symptom
}

var (
	// refusedField captures the field and the reason in an error such as
	// `Service "a" is invalid: spec.ports[0].name: Required value`.
	refusedField = regexp.MustCompile(`(?:invalid: \[?|object \(.*?\): )([^:]*): (\w+ ?\w*)`)
	// nullObject matches the rejection of a null in a custom resource.
	nullObject = regexp.MustCompile(`must be of type \w+: "null"`)
	// namesAndNumbers matches what varies between errors with the same cause.
	namesAndNumbers = regexp.MustCompile(`history-\w+|\d+`)
)

// summarizeError strips names, values and indexes from an error, so that rejections with the same
// cause give the same text.
func summarizeError(err error) string {
	message := fmt.Sprint(err)
	if match := nullObject.FindString(message); match != "" {
		return match
	}
	if match := refusedField.FindStringSubmatch(message); match != nil {
		field, reason := match[1], match[2]
		return shortPath(listIndexes.ReplaceAllString(field, "")) + " " + reason
	}
	return namesAndNumbers.ReplaceAllString(message, "")
}
