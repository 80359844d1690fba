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
	// notReplaced matches the markers that may be repeated, so that a later one does not replace an
	// earlier one.
	notReplaced = regexp.MustCompile(`(XValidation|OneOf|listMapKey|printcolumn|selectablefield|metadata|interfaces|root)$`)
	// resetArgument matches the arguments of +kubebuilder:resource that are lost if a later resource
	// marker does not repeat them.
	resetArgument = regexp.MustCompile(`(scope|shortName|categories)\s*=\s*(\{.*?\}|[^,]*)`)
	// listItem matches an item of a marker's list, which is written as a;b or as {a,b}.
	listItem = regexp.MustCompile(`[\w.-]+`)

	unquote = strings.NewReplacer(`"`, "", "`", "").Replace
)

// overridden returns a warning if m has no effect because the same declaration repeats the marker
// further down with another value. Otherwise it returns "".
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

// overriddenResource returns a warning about the settings of resource marker m that are lost
// because last does not repeat them, or "" if there are none.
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

// resourceSettings returns the individual settings that a later marker can reset, so shortName=a;b
// yields shortName=a and shortName=b. It omits the default scope.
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
