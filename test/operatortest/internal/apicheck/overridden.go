// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package apicheck

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
)

const (
	resourceMarker = "kubebuilder:resource"
	clusterScope   = "scope=Cluster"
)

var (
	// notReplaced matches the markers that stay in effect when another of the same name follows.
	notReplaced = regexp.MustCompile(`(XValidation|OneOf|listMapKey|printcolumn|selectablefield|metadata|interfaces|root)$`)
	// resetArgument matches the arguments that a later resource marker resets, even if it lacks them.
	resetArgument = regexp.MustCompile(`(scope|shortName|categories)\s*=\s*(\{.*?\}|[^,]*)`)
	// listItem matches an item of a marker's list, which is written as a;b or as {a,b}.
	listItem = regexp.MustCompile(`[\w.-]+`)

	unquote = strings.NewReplacer(`"`, "", "`", "").Replace
)

// overridden returns the warning about a marker that a later one undoes, or "".
func overridden(m *marker) string {
	if m.owner == nil || m.Value == "" || slices.Contains(m.Places, "package") {
		return ""
	}

	last := m.owner.last(m.Name)
	switch {
	case unquote(m.Value) == unquote(last.Value), notReplaced.MatchString(m.Name):
		return ""
	case m.Name == resourceMarker:
		return overriddenResource(m, last)
	}
	return fmt.Sprintf("the +%s in line %d overrides this one: keep only one of them", m.Name, last.line)
}

// overriddenResource returns the warning about the settings of a resource marker that the last one
// does not repeat, or "".
func overriddenResource(m, last *marker) string {
	kept := resourceSettings(last)
	lost := slices.DeleteFunc(resourceSettings(m), func(setting string) bool { return slices.Contains(kept, setting) })
	if len(lost) == 0 {
		return ""
	}

	warning := fmt.Sprintf("the +%s in line %d discards %s: join the arguments in one marker",
		m.Name, last.line, strings.Join(lost, " and "))
	if slices.Contains(lost, clusterScope) {
		warning += scopeCaution
	}
	return warning
}

// resourceSettings returns what a later marker can reset, such as shortName=a and shortName=b for
// shortName=a;b. It leaves out the default scope.
func resourceSettings(m *marker) (settings []string) {
	for _, argument := range resetArgument.FindAllStringSubmatch(m.Value, -1) {
		for _, item := range listItem.FindAllString(argument[2], -1) {
			if setting := argument[1] + "=" + item; setting != "scope=Namespaced" {
				settings = append(settings, setting)
			}
		}
	}
	return settings
}
