// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package apicheck

import (
	"cmp"
	"fmt"
	"go/ast"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/wherry-dev/wherry/test/operatortest/internal/celrule"
)

var (
	omitsZero  = regexp.MustCompile(`\bjson:"[^"]*,omit(empty|zero)[,"]`)
	jsonName   = regexp.MustCompile(`\bjson:"([^",]*)`)
	numberType = regexp.MustCompile(`^(u?int|float)\d*$`)
)

// replacesZero returns the warning about a default that replaces a user's false or 0, or "".
// A number needs Minimum=0, because 0 has no meaning for most others, such as ports.
func (s *source) replacesZero(m *marker) string {
	if !m.isAt("field") || m != cmp.Or(m.owner.last("kubebuilder:default"), m.owner.last("default")) {
		return ""
	}
	field := m.owner.field
	if field.Names == nil || field.Tag == nil || !omitsZero.MatchString(field.Tag.Value) {
		return ""
	}

	underlying, typeMarkers := s.resolve(path.Dir(m.file), field.Type)
	markers := slices.Concat(typeMarkers, m.owner.markers)

	var zero string
	switch {
	case underlying == "bool" && m.Value == "true":
		zero = "false"
	case numberType.MatchString(underlying) && isPositive(m.Value) && slices.ContainsFunc(markers, isZeroMinimum):
		zero = "0"
	default:
		return ""
	}
	if slices.ContainsFunc(markers, func(other *marker) bool { return mayForbid(other, zero) }) || s.hasRuleAgainstZero(m) {
		return ""
	}

	return fmt.Sprintf("Go omits %s when it is %s, and the API server then sets the default %s: make the field a pointer (*%s)",
		field.Names[0], zero, m.Value, unqualified(field.Type))
}

// resolve follows a type through the named types of the package in dir. It returns the predeclared
// type at the end, and the markers on the way. For other types, such as pointers, it returns "".
func (s *source) resolve(dir string, typ ast.Expr) (underlying string, markers []*marker) {
	seen := map[string]bool{} // code that does not compile can have a cycle
	for {
		ident, ok := typ.(*ast.Ident)
		if !ok || seen[ident.Name] {
			return "", nil
		}
		seen[ident.Name] = true

		named, ok := s.types[typeName{dir, ident.Name}]
		if !ok {
			return ident.Name, markers
		}
		typ, markers = named.typeSpec.Type, append(markers, named.markers...)
	}
}

// mayForbid reports whether a marker may keep users from writing zero, which is "false" or "0".
func mayForbid(m *marker, zero string) bool {
	switch m.Name {
	case "kubebuilder:validation:ExclusiveMinimum":
		return m.Value != "false"
	case "kubebuilder:validation:Enum":
		return !slices.Contains(listItem.FindAllString(m.Value, -1), zero)
	case "kubebuilder:validation:XValidation":
		return celrule.MayForbidZero(ruleOf(m))
	}
	return isMinimum(m) && isPositive(m.Value)
}

// hasRuleAgainstZero reports whether a CEL rule in the package of m may forbid the zero of m's field.
// It compares only the field's name, so it can take another field's rule for this one's.
func (s *source) hasRuleAgainstZero(m *marker) bool {
	name := jsonName.FindStringSubmatch(m.owner.field.Tag.Value)[1]
	isField := func(selected string) bool { return strings.HasSuffix(selected, "."+name) }

	return slices.ContainsFunc(s.markers, func(other *marker) bool {
		return other.Name == "kubebuilder:validation:XValidation" && path.Dir(other.file) == path.Dir(m.file) &&
			celrule.MayForbidZeroIn(ruleOf(other), isField)
	})
}

// ruleOf returns the CEL expression of an XValidation marker.
func ruleOf(m *marker) string {
	_, rule, _ := strings.Cut(m.Value, "rule=")
	if quoted, err := strconv.QuotedPrefix(rule); err == nil {
		return quoted[1 : len(quoted)-1]
	}
	rule, _, _ = strings.Cut(rule, ",")
	return rule
}

func isMinimum(m *marker) bool {
	return m.Name == "kubebuilder:validation:Minimum" || m.Name == "k8s:minimum"
}

func isZeroMinimum(m *marker) bool {
	number, err := strconv.ParseFloat(m.Value, 64)
	return isMinimum(m) && err == nil && number == 0
}

func isPositive(text string) bool {
	number, err := strconv.ParseFloat(text, 64)
	return err == nil && number > 0
}
