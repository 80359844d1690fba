// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package spelling

import (
	"fmt"
	"slices"
	"strings"

	admissionv1 "k8s.io/api/admissionregistration/v1"
)

// A Resource is one version of a resource that a webhook's rule can match.
type Resource struct {
	Group, Version, Plural string
	Kind                   string
}

// String formats r as the arguments of a webhook marker.
func (r Resource) String() string {
	group := r.Group
	if group == "" {
		group = `""`
	}
	return fmt.Sprintf("groups=%s,resources=%s,versions=%s", group, r.Plural, r.Version)
}

// WebhookWarning returns a warning if a webhook's rules match no served resource but come close to
// one. Without a near miss it returns "", because the rules may be meant for another project's CRD
// that is not installed. Webhooks with wildcards or subresources are not checked.
func WebhookWarning(webhook string, rules []admissionv1.RuleWithOperations, served []Resource) string {
	named := resourcesIn(rules)
	for _, r := range named {
		if strings.Contains(r.String(), "*") || strings.Contains(r.Plural, "/") || slices.ContainsFunc(served, r.is) {
			return ""
		}
	}

	for _, r := range named {
		if meant, ok := r.probablyMeans(served); ok {
			return fmt.Sprintf("warning: the webhook %s matches no served resource, so it is never called. "+
				"It has %s: did you mean %s?\n", webhook, r, meant)
		}
	}
	return ""
}

// resourcesIn returns each combination of group, version and resource in the rules.
func resourcesIn(rules []admissionv1.RuleWithOperations) (all []Resource) {
	for _, rule := range rules {
		for _, group := range rule.APIGroups {
			for _, version := range rule.APIVersions {
				for _, plural := range rule.Resources {
					all = append(all, Resource{Group: group, Version: version, Plural: plural})
				}
			}
		}
	}
	return all
}

func (r Resource) is(other Resource) bool {
	return r.Group == other.Group && r.Version == other.Version && r.Plural == other.Plural
}

// probablyMeans returns the served resource that most resembles r, if any.
func (r Resource) probablyMeans(served []Resource) (Resource, bool) {
	similar := slices.DeleteFunc(slices.Clone(served), func(other Resource) bool {
		return !r.hasGroupLike(other) || !r.hasPluralLike(other)
	})
	if len(similar) == 0 {
		return Resource{}, false
	}

	// Don't count an omitted domain in the group as a difference, however long the domain is.
	difference := func(other Resource) int {
		if strings.HasPrefix(other.Group, r.Group+".") {
			other.Group = r.Group
		}
		return distance(r.String(), other.String())
	}
	return slices.MinFunc(similar, func(a, b Resource) int { return difference(a) - difference(b) }), true
}

func (r Resource) hasGroupLike(other Resource) bool {
	// A CRD's group always contains a dot, so a group without one cannot be another project's.
	if !strings.Contains(r.Group, ".") || strings.HasPrefix(other.Group, r.Group+".") {
		return true
	}

	// Short names of unrelated APIs, such as ecs and eks, can resemble each other.
	name, _, _ := strings.Cut(r.Group, ".")
	otherName, _, _ := strings.Cut(other.Group, ".")
	if len(name) <= 3 && len(otherName) <= 3 && !strings.EqualFold(name, otherName) {
		return false
	}
	return near(r.Group, other.Group)
}

func (r Resource) hasPluralLike(other Resource) bool {
	// Allow only one edit, because tcproutes and udproutes are distinct resources in one group.
	return distance(r.Plural, other.Plural) <= 1 ||
		strings.EqualFold(r.Plural, other.Kind) || strings.EqualFold(r.Plural, other.Kind+"s")
}
