// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package crds generates CustomResourceDefinitions of mixed sizes from Kubernetes' Go types. It is
// not a part of package workload, because it would link every API group into the measured programs.
package crds

import (
	"maps"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	clientgoscheme "k8s.io/client-go/kubernetes/scheme"

	"github.com/wherry-dev/wherry/test/bench/internal/workload"
)

// All returns a CRD for each of Kubernetes' own kinds in the version v1, with the fields and the
// descriptions of that kind. Each call returns the same CRDs, in the order of their names.
func All() []*apiextensionsv1.CustomResourceDefinition {
	types := map[string]reflect.Type{}
	kinds := map[string]schema.GroupVersionKind{}
	for gvk, goType := range clientgoscheme.Scheme.AllKnownTypes() {
		_, hasMetadata := reflect.New(goType).Interface().(metav1.Object)
		if gvk.Version == "v1" && hasMetadata {
			name := pluralOf(gvk) + "." + groupOf(gvk)
			types[name], kinds[name] = goType, gvk
		}
	}

	var all []*apiextensionsv1.CustomResourceDefinition
	for i, name := range slices.Sorted(maps.Keys(types)) {
		all = append(all, newCRD(name, kinds[name], newDescriber(i).schemaOf(types[name])))
	}
	return all
}

func pluralOf(gvk schema.GroupVersionKind) string { return strings.ToLower(gvk.Kind) + "s" }

// groupOf returns the API group of the CRD for a kind, such as batch.example.com.
func groupOf(gvk schema.GroupVersionKind) string {
	if gvk.Group == "" {
		return "core.example.com"
	}
	return strings.TrimSuffix(gvk.Group, ".k8s.io") + ".example.com"
}

func newCRD(name string, gvk schema.GroupVersionKind, root apiextensionsv1.JSONSchemaProps) *apiextensionsv1.CustomResourceDefinition {
	return &apiextensionsv1.CustomResourceDefinition{
		ObjectMeta: metav1.ObjectMeta{Name: name, Labels: map[string]string{workload.Template: groupOf(gvk)}},
		Spec: apiextensionsv1.CustomResourceDefinitionSpec{
			Group: groupOf(gvk),
			Names: apiextensionsv1.CustomResourceDefinitionNames{Kind: gvk.Kind, Plural: pluralOf(gvk)},
			Scope: apiextensionsv1.NamespaceScoped,
			Versions: []apiextensionsv1.CustomResourceDefinitionVersion{{
				Name:    "v1",
				Served:  true,
				Storage: true,
				Schema:  &apiextensionsv1.CustomResourceValidation{OpenAPIV3Schema: &root},
			}},
		},
	}
}

// A describer writes the schema of one CRD. Many kinds contain the same Go types, and the cache
// compresses what the objects of a kind have in common. So that the CRDs are not more alike than
// those of different projects, each describer writes descriptions in its own shuffled alphabet.
// That keeps their length, and the repetitions within one CRD.
type describer struct {
	alphabet []int // the replacement of each lower-case letter, counted from a
}

func newDescriber(seed int) describer {
	const letters = 'z' - 'a' + 1
	return describer{alphabet: rand.New(rand.NewPCG(1, uint64(seed))).Perm(letters)}
}

// translate returns text in the describer's alphabet.
func (d describer) translate(text string) string {
	return strings.Map(func(r rune) rune {
		if r < 'a' || r > 'z' {
			return r
		}
		return 'a' + rune(d.alphabet[r-'a'])
	}, text)
}
