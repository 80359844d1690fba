// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package combinations

import (
	"math/rand/v2"
	"slices"

	"github.com/wherry-dev/wherry/controller/keep"
)

// candidate is an object that can be a child. In its YAML, HOME stands for the owner's namespace,
// and VALUE changes in each reconcile.
type candidate struct {
	yaml      string
	container string        // the Namespace or CRD whose deletion also deletes this object
	rules     [][]keep.Rule // a child gets one of these combinations
}

// Combinations of rules. One that is listed twice is drawn twice as often.
var (
	plainRules = [][]keep.Rule{
		nil,
		nil,
		{keep.Retain},
		{keep.Retain},
		{keep.Once},
		{keep.Adopt},
		{keep.Retain, keep.Once, keep.Adopt},
	}
	secretRules = [][]keep.Rule{
		{keep.Once},
		{keep.Once, keep.Retain},
		{keep.Initial("data.key")},
		{keep.Initial("data.key"), keep.Retain},
	}
)

var candidates = map[string]candidate{
	"namespace": {rules: plainRules, yaml: `
apiVersion: v1
kind: Namespace
metadata: {name: HOME-inner}`},

	"pvc": {container: "namespace", rules: plainRules, yaml: `
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: data, namespace: HOME-inner}
spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}`},

	"password": {container: "namespace", rules: secretRules, yaml: `
apiVersion: v1
kind: Secret
metadata: {name: login, namespace: HOME-inner}
stringData: {key: VALUE}`},

	"account": {rules: append([][]keep.Rule{{keep.Replace}}, plainRules...), yaml: `
apiVersion: v1
kind: ServiceAccount
metadata: {name: app, namespace: HOME}`},

	"crd": {rules: plainRules, yaml: `
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: things.HOME.example.com}
spec:
  group: HOME.example.com
  scope: Namespaced
  names: {kind: Thing, plural: things}
  versions: [{name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object}}}]`},

	"thing": {container: "crd", rules: plainRules, yaml: `
apiVersion: HOME.example.com/v1
kind: Thing
metadata: {name: a, namespace: HOME}`},

	// The server rejects this name.
	"invalid": {rules: plainRules, yaml: `
apiVersion: v1
kind: ServiceAccount
metadata: {name: Bad_Name, namespace: HOME}`},

	// Package keep rejects this child, because ConfigMap is not in Children.Kinds.
	"stray": {rules: plainRules, yaml: `
apiVersion: v1
kind: ConfigMap
metadata: {name: stray, namespace: HOME}`},
}

// weightedNames are the candidates to draw from. A CRD is rare, because it takes seconds.
var weightedNames = []string{
	"pvc",
	"pvc",
	"pvc",
	"password",
	"password",
	"account",
	"account",
	"namespace",
	"thing",
	"invalid",
	"stray",
}

// child is a desired candidate.
type child struct {
	Name  string
	Set   int // which of two keep.Children applies it
	Stage int // its stage in ApplyStages
	Rules []keep.Rule
}

// history is what an operator wants of one owner, one spec after the other.
type history struct {
	ClusterScoped bool      // whether the owner is cluster-scoped
	KeepGoing     bool      // the option of keep.Children
	Specs         [][]child // the desired children, for each version of the owner's spec
}

// generate returns the history of a seed. Its three specs draw from the same small pool, so that a
// child often comes back with other rules.
func generate(seed uint64) history {
	r := rand.New(rand.NewPCG(seed, 0))
	h := history{ClusterScoped: r.IntN(2) == 0, KeepGoing: r.IntN(3) == 0}
	setCount := 1 + r.IntN(3)/2 // a third of the histories have two sets
	pool := []string{draw(r, weightedNames), draw(r, weightedNames), draw(r, weightedNames)}

	for range 3 {
		var spec []child
		stage := 0
		for _, name := range drawNames(r, pool) {
			stage += r.IntN(2)
			spec = append(spec, child{
				Name:  name,
				Set:   r.IntN(setCount),
				Stage: stage,
				Rules: draw(r, candidates[name].rules),
			})
		}
		h.Specs = append(h.Specs, spec)
	}
	return h
}

// drawNames tries to draw two or three different candidates. Each comes after its container.
func drawNames(r *rand.Rand, pool []string) (names []string) {
	const maxTries = 9 // the pool may have too few different names
	for tries := 0; tries < maxTries && len(names) < 2+r.IntN(2); tries++ {
		drawn := draw(r, pool)
		for _, name := range []string{candidates[drawn].container, drawn} {
			if name != "" && !slices.Contains(names, name) {
				names = append(names, name)
			}
		}
	}
	return names
}

func draw[T any](r *rand.Rand, from []T) T { return from[r.IntN(len(from))] }

// withoutRules returns the same history with plain children.
func (h history) withoutRules() history {
	h.Specs = slices.Clone(h.Specs)
	for i := range h.Specs {
		h.Specs[i] = slices.Clone(h.Specs[i])
		for j := range h.Specs[i] {
			h.Specs[i][j].Rules = nil
		}
	}
	return h
}
