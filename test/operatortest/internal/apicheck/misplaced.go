// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package apicheck

import (
	"fmt"
	"go/ast"
	"go/token"
	"slices"
	"strings"
)

// directions tells the user where to write a marker, for each place in which one can work.
var directions = map[string]string{
	"field":   "directly above a field",
	"type":    "directly above a type",
	"kind":    "directly above the type of a kind",
	"package": "between declarations, with an empty line below it",
}

// scopeCaution is appended to a warning whose fix can change the scope of a kind.
const scopeCaution = ". If the CRD is already installed, keep the scope that it has there: " +
	"a scope cannot change, and deleting the CRD deletes its objects"

// misplaced returns a warning if m has no effect where it is written, and otherwise "".
func misplaced(m *marker) string {
	// Skip +k8s: markers, because Kubernetes' own generators also read them in other places.
	if strings.HasPrefix(m.Name, "k8s:") || slices.ContainsFunc(m.Places, m.isAt) {
		return ""
	}

	var where []string
	for _, place := range m.Places {
		where = append(where, directions[place])
	}
	warning := fmt.Sprintf("controller-gen ignores +%s here: it works only %s", m.Name, strings.Join(where, ", or "))

	switch {
	case m.Name == "kubebuilder:rbac":
		warning += ". That can widen the role, so delete the marker if the operator does not need it"
	case m.Name == resourceMarker && slices.Contains(resourceSettings(m), clusterScope):
		warning += scopeCaution
	}
	return warning
}

// isAt reports whether the marker is written in the given place.
func (m *marker) isAt(place string) bool {
	switch place {
	case "field":
		return m.owner != nil && m.owner.field != nil
	case "type":
		return m.owner != nil && m.owner.typeSpec != nil
	case "kind":
		return m.isAt("type") && mayBeKind(m.owner.typeSpec)
	default:
		return m.packageLevel
	}
}

// mayBeKind reports whether a type embeds ObjectMeta, or may be derived from another version's type
// for the same kind.
func mayBeKind(spec *ast.TypeSpec) bool {
	structure, ok := spec.Type.(*ast.StructType)
	if !ok {
		return token.IsExported(unqualified(spec.Type))
	}

	return slices.ContainsFunc(structure.Fields.List, func(field *ast.Field) bool {
		name := unqualified(field.Type)
		return field.Names == nil && (name == "ObjectMeta" || name == spec.Name.Name)
	})
}

// unqualified returns the name of a type without its package, or "" if the type has no name.
func unqualified(typ ast.Expr) string {
	switch typ := typ.(type) {
	case *ast.Ident:
		return typ.Name
	case *ast.SelectorExpr:
		return typ.Sel.Name
	}
	return ""
}
