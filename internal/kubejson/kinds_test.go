// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package kubejson

import (
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"

	admissionv1 "k8s.io/api/admission/v1"
	utiljson "k8s.io/apimachinery/pkg/util/json"
	appsv1ac "k8s.io/client-go/applyconfigurations/apps/v1"
	"k8s.io/client-go/kubernetes/scheme"
)

// Random objects of every built-in kind decode as in Kubernetes, and the valid ones use json/v2.
func TestRealKindsMatchKubernetes(t *testing.T) {
	byName := map[string]reflect.Type{
		"review":              reflect.TypeFor[admissionv1.AdmissionReview](),
		"apply configuration": reflect.TypeFor[appsv1ac.DeploymentApplyConfiguration](),
	}
	for _, kind := range scheme.Scheme.AllKnownTypes() {
		if strings.HasPrefix(kind.PkgPath(), "k8s.io/api/") {
			byName[kind.PkgPath()+"."+kind.Name()] = kind
		}
	}

	g := generator{random: rand.New(rand.NewPCG(1, 2)), accepted: map[reflect.Type][]string{}}
	for _, name := range slices.Sorted(maps.Keys(byName)) {
		for round := range 6 {
			g.makesMistakes = round%2 == 1
			text := g.value(byName[name])

			check(t, reflect.TypeFor[map[string]any](), text)
			if wasFast := check(t, byName[name], text); !wasFast && !g.makesMistakes {
				t.Errorf("%s from %.200q was decoded by Kubernetes' decoder, want json/v2", name, text)
			}
		}
	}
}

// A generator writes random JSON for a Go type.
type generator struct {
	random        *rand.Rand
	makesMistakes bool                      // whether a few values ignore their type
	accepted      map[reflect.Type][]string // the entries of values that fit a type
}

func (g generator) value(t reflect.Type) string {
	if g.makesMistakes && g.random.IntN(50) == 0 {
		return values[g.random.IntN(len(values))]
	}
	if hasMethod[json.Unmarshaler](t) || t == reflect.TypeFor[[]byte]() || g.random.IntN(20) == 0 {
		return g.fromValues(t)
	}

	switch t.Kind() {
	case reflect.Pointer:
		return g.value(t.Elem())
	case reflect.Slice:
		return "[" + g.value(t.Elem()) + "]"
	case reflect.Map:
		return fmt.Sprintf(`{"a":%s,"b":%s}`, g.value(t.Elem()), g.value(t.Elem()))
	case reflect.Struct:
		return "{" + strings.Join(append(g.members(t), `"unknown":[{"a":1}]`), ",") + "}"
	default:
		return g.fromValues(t)
	}
}

// members returns about two thirds of the fields of a struct, including those that it inlines.
func (g generator) members(t reflect.Type) (members []string) {
	for field := range t.Fields() {
		name, _, _ := strings.Cut(field.Tag.Get("json"), ",")
		switch {
		case field.Anonymous && name == "" && field.Type.Kind() == reflect.Struct:
			members = append(members, g.members(field.Type)...)
		case field.IsExported() && g.random.IntN(3) > 0:
			members = append(members, fmt.Sprintf("%q:%s", name, g.value(field.Type)))
		}
	}
	return members
}

// fromValues returns an entry of values that Kubernetes' decoder accepts for t.
func (g generator) fromValues(t reflect.Type) string {
	if g.accepted[t] == nil {
		for _, value := range values {
			if utiljson.Unmarshal([]byte(value), reflect.New(t).Interface()) == nil {
				g.accepted[t] = append(g.accepted[t], value)
			}
		}
	}
	return g.accepted[t][g.random.IntN(len(g.accepted[t]))]
}
