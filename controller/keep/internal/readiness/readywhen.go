// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package readiness

import (
	"fmt"
	"reflect"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/keep/internal/jsontree"
)

// judgeByReadyWhen returns the verdict for an object that must meet the rules from keep.ReadyWhen.
// Each rule is either a condition type or a field with its values.
func (p *progress) judgeByReadyWhen(kind schema.GroupKind, obj client.Object, rules []string) (verdict, error) {
	var conditionTypes []string
	var fields []fieldRule
	for _, rule := range rules {
		if p.isConditionType(rule) {
			conditionTypes = append(conditionTypes, rule)
			continue
		}

		field, err := parseFieldRule(obj, rule)
		if err != nil {
			return verdict{}, err
		}
		fields = append(fields, field)
	}

	v := p.judgeNamed(conditionTypes, obj.GetGeneration())
	if p.isRoute(kind) {
		v = p.judgeRouteNamed(conditionTypes)
	}
	if !v.isReady() || len(fields) == 0 {
		return v, nil
	}
	return judgeFields(obj, fields)
}

// isConditionType reports whether a rule names a condition rather than a field. A condition type may
// contain dots, so "status.phase" counts as a field only if the object reports no such condition, and
// "status.example.com/Up" never does.
func (p *progress) isConditionType(rule string) bool {
	looksLikePath := strings.HasPrefix(strings.TrimPrefix(rule, "."), "status.") && !strings.Contains(rule, "/")
	isReported := p.condition(rule).Status != ""
	return !strings.Contains(rule, "=") && (isReported || !looksLikePath)
}

// judgeNamed returns the verdict for the ReadyWhen rule: every named condition must be True and up
// to date.
func (p *progress) judgeNamed(names []string, generation int64) verdict {
	for _, name := range names {
		c := p.condition(name)
		switch {
		case c.Status == "" && len(p.Status.Conditions) > 0:
			// The condition is missing. List the others, because some kinds report a failure under
			// another type, as Kafka does with NotReady.
			var others []string
			for _, other := range p.Status.Conditions {
				others = append(others, strings.TrimSuffix(other.Type+"="+other.Status+": "+other.Message, ": "))
			}
			return pending("%s; it has %s", c.explain(), strings.Join(others, "; "))
		case c.isOlderThan(generation):
			return notSeen
		case !c.isTrue():
			return c.required()
		}
	}
	return ready
}

// A fieldRule requires a field of the status to have one of several values.
type fieldRule struct {
	path   string // such as "status.phase"
	values []string
}

// parseFieldRule parses a rule such as "status.phase=Running|Succeeded". It refuses a rule that obj
// can never meet, which would otherwise look like an ordinary wait.
func parseFieldRule(obj client.Object, rule string) (fieldRule, error) {
	path, alternatives, _ := strings.Cut(rule, "=")
	names, values := strings.Split(path, "."), strings.Split(alternatives, "|")

	if names[0] != "status" || slices.Contains(names, "") || slices.Contains(values, "") {
		return fieldRule{}, fmt.Errorf(`the rule ReadyWhen(%q) is malformed: pass a condition type, as in "Ready", `+
			`or a field of the status and its values, as in "status.phase=Running|Succeeded"`, rule)
	}
	if !jsontree.HasField(reflect.TypeOf(obj), names) {
		return fieldRule{}, fmt.Errorf("its Go type has no field %s: correct the rule ReadyWhen(%q)", path, rule)
	}
	return fieldRule{path: path, values: values}, nil
}

// judgeFields returns the verdict for an object that must meet all the rules.
func judgeFields(obj client.Object, rules []fieldRule) (verdict, error) {
	content, err := jsontree.Of(obj)
	if err != nil {
		return verdict{}, err
	}

	for _, rule := range rules {
		value := jsontree.At(content, strings.Split(rule.path, ".")...)
		if value == nil {
			return pending("it has no %s", rule.path), nil
		}
		if !slices.Contains(rule.values, fmt.Sprint(value)) {
			return pending("its %s is %v instead of %s", rule.path, value, strings.Join(rule.values, " or ")), nil
		}
	}
	return ready, nil
}
