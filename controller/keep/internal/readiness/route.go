// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package readiness

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/runtime/schema"
)

// parentRef names what a route of Gateway API attaches to.
type parentRef struct {
	Kind        string `json:"kind"`
	Namespace   string `json:"namespace"`
	Name        string `json:"name"`
	SectionName string `json:"sectionName"`
	Port        int32  `json:"port"`
}

// parentStatus is what one controller reports about a route and one of its parents.
type parentStatus struct {
	Ref        parentRef   `json:"parentRef"`
	Conditions []condition `json:"conditions"`
}

// parentReport is one condition of a parentStatus.
type parentReport struct {
	condition
	ref      parentRef
	parent   string
	outdated bool
}

// isRoute reports whether the object is a route of Gateway API, which has conditions only for each
// parent. The fields decide, because a typed object does not tell its API group.
func (p *progress) isRoute(kind schema.GroupKind) bool {
	hasParents := len(p.Spec.ParentRefs)+len(p.Status.Parents) > 0
	return strings.HasSuffix(kind.Kind, "Route") && hasParents && len(p.Status.Conditions) == 0
}

// nameOf fills in the defaults, which a controller may or may not repeat in the status.
func (p *progress) nameOf(ref parentRef) string {
	return cmp.Or(ref.Kind, "Gateway") + " " + cmp.Or(ref.Namespace, p.Metadata.Namespace) + "/" + ref.Name
}

// wantedParents returns the names of the parents in the spec.
func (p *progress) wantedParents() (names []string) {
	for _, ref := range p.Spec.ParentRefs {
		names = append(names, p.nameOf(ref))
	}
	return names
}

// reports returns the parents' conditions of one type. Not each entry has one: the controller of a
// policy adds entries with only its own conditions.
func (p *progress) reports(conditionType string) (reports []parentReport) {
	var all []parentReport
	for _, parent := range p.Status.Parents {
		for _, c := range parent.Conditions {
			if c.Type == conditionType {
				outdated := c.isOlderThan(p.Metadata.Generation)
				all = append(all, parentReport{condition: c, ref: parent.Ref, parent: p.nameOf(parent.Ref), outdated: outdated})
			}
		}
	}

	for _, r := range all {
		if !p.isLeftOver(r, all) {
			reports = append(reports, r)
		}
	}
	return reports
}

// isLeftOver reports whether r is about a parentRef that the spec no longer has. A controller can
// leave its entry behind when the route moves to another parent, listener or port.
func (p *progress) isLeftOver(r parentReport, all []parentReport) bool {
	if len(p.Spec.ParentRefs) == 0 || slices.ContainsFunc(p.Spec.ParentRefs, func(ref parentRef) bool { return p.isAbout(r, ref) }) {
		return false
	}
	if r.outdated {
		return true
	}

	if !slices.Contains(p.wantedParents(), r.parent) {
		// A default Gateway is not in the spec, but it reports the current generation.
		_, isCurrent := generationIn(r.ObservedGeneration, p.Metadata.Generation)
		return !isCurrent
	}

	// A controller may not repeat the listener or the port, so r stands in for a missing entry.
	for _, ref := range p.Spec.ParentRefs {
		hasEntry := slices.ContainsFunc(all, func(other parentReport) bool { return p.isAbout(other, ref) })
		if p.nameOf(ref) == r.parent && !hasEntry {
			return false
		}
	}
	return true
}

// isAbout reports whether r has exactly this parentRef.
func (p *progress) isAbout(r parentReport, ref parentRef) bool {
	return r.parent == p.nameOf(ref) && r.ref.SectionName == ref.SectionName && r.ref.Port == ref.Port
}

func (r parentReport) problem() string {
	if r.outdated {
		return r.parent + " has not seen the last change"
	}
	return fmt.Sprintf("%s reports %s=%s: %s", r.parent, r.Type, r.Status, r.explain())
}

// judgeRoute returns the verdict for a route without the rule ReadyWhen. A route that no parent has
// seen is ready, because tests have no gateway.
func (p *progress) judgeRoute() verdict {
	var problems []string
	for _, r := range p.reports("Accepted") {
		if r.outdated || r.Status != "False" {
			return verdict{}
		}
		problems = append(problems, r.problem())
	}
	return firstOf(problems)
}

// judgeRouteNamed returns the verdict for a route with the rule ReadyWhen.
func (p *progress) judgeRouteNamed(conditionTypes []string) verdict {
	for _, conditionType := range conditionTypes {
		if v := p.requireOfEachParent(conditionType); v.cause != "" {
			return v
		}
	}
	return verdict{}
}

func (p *progress) requireOfEachParent(conditionType string) verdict {
	var problems []string
	reports := p.reports(conditionType)
	for _, r := range reports {
		if r.outdated || !r.isTrue() {
			problems = append(problems, r.problem())
		}
	}

	for _, parent := range p.wantedParents() {
		if !slices.ContainsFunc(reports, func(r parentReport) bool { return r.parent == parent }) {
			problems = append(problems, parent+" has not reported "+conditionType+"; if that lasts, check that it exists and has a controller")
		}
	}

	if len(reports)+len(problems) == 0 {
		return condition{Type: conditionType}.required()
	}
	return firstOf(problems)
}

// firstOf picks a cause that does not depend on the order of the parents, which controllers change.
func firstOf(problems []string) verdict {
	if len(problems) == 0 {
		return verdict{}
	}
	return verdict{cause: slices.Min(problems)}
}
