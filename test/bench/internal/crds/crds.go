// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package crds generates CustomResourceDefinitions of mixed sizes from Kubernetes' Go types. It is
// separate from package workload to avoid linking every API group into the measured programs.
package crds

import (
	"cmp"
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

// domains are the suffixes of the CRDs' API groups. Four of them yield about 300 CRDs, as in a
// cluster with a few large operators.
var domains = []string{"a.example.com", "b.example.com", "c.example.com", "d.example.com"}

// All returns one CRD per domain for each built-in v1 kind, with that kind's fields and
// descriptions. Every call returns the same CRDs in the same order.
func All() []*apiextensionsv1.CustomResourceDefinition {
	types := clientgoscheme.Scheme.AllKnownTypes()
	kinds := slices.SortedFunc(maps.Keys(types), func(a, b schema.GroupVersionKind) int {
		return strings.Compare(a.String(), b.String())
	})

	var all []*apiextensionsv1.CustomResourceDefinition
	for _, gvk := range kinds {
		_, hasMetadata := reflect.New(types[gvk]).Interface().(metav1.Object)
		if gvk.Version != "v1" || !hasMetadata {
			continue
		}
		for _, domain := range domains {
			group := cmp.Or(strings.TrimSuffix(gvk.Group, ".k8s.io"), "core") + "." + domain
			all = append(all, newCRD(group, gvk.Kind, newDescriber(len(all)).schemaOf(types[gvk])))
		}
	}
	return all
}

func newCRD(group, kind string, root apiextensionsv1.JSONSchemaProps) *apiextensionsv1.CustomResourceDefinition {
	plural := strings.ToLower(kind) + "s"
	return &apiextensionsv1.CustomResourceDefinition{
		ObjectMeta: metav1.ObjectMeta{Name: plural + "." + group, Labels: map[string]string{workload.Template: group}},
		Spec: apiextensionsv1.CustomResourceDefinitionSpec{
			Group: group,
			Names: apiextensionsv1.CustomResourceDefinitionNames{Kind: kind, Plural: plural},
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

// A describer generates the schema of one CRD, including its field descriptions.
//
// Many kinds embed the same Go types, and so the same descriptions. Wherry's cache compresses
// whatever the objects of a kind have in common, so these CRDs would take less memory than real
// ones from unrelated projects. To keep the benchmark fair, each describer scrambles the
// descriptions with its own shuffled alphabet, which preserves their length and the repetition
// within a CRD.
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
