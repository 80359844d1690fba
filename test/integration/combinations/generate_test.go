// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package combinations

import (
	"math/rand/v2"
	"slices"

	"github.com/wherry-dev/wherry/controller/keep"
)

// candidate is an object that can be a child. In its YAML, HOME stands for the owner's namespace, and VALUE changes in each reconcile.
type candidate struct {
	yaml   string
	holder string // the candidate with which it is deleted
	rules  [][]keep.Rule
}

var (
	plainRules  = [][]keep.Rule{nil, nil, {keep.Retain}, {keep.Retain}, {keep.Once}, {keep.Adopt}, {keep.Retain, keep.Once, keep.Adopt}}
	secretRules = [][]keep.Rule{{keep.Once}, {keep.Once, keep.Retain}, {keep.Initial("data.key")}, {keep.Initial("data.key"), keep.Retain}}
)

var candidates = map[string]candidate{
	"namespace": {yaml: `{apiVersion: v1, kind: Namespace, metadata: {name: HOME-inner}}`, rules: plainRules},
	"pvc": {yaml: `{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: data, namespace: HOME-inner},
      spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}`, holder: "namespace", rules: plainRules},
	"password": {yaml: `{apiVersion: v1, kind: Secret, metadata: {name: login, namespace: HOME-inner}, stringData: {key: VALUE}}`,
		holder: "namespace", rules: secretRules},
	"account": {yaml: `{apiVersion: v1, kind: ServiceAccount, metadata: {name: app, namespace: HOME}}`,
		rules: append([][]keep.Rule{{keep.Replace}}, plainRules...)},
	"crd": {yaml: `{apiVersion: apiextensions.k8s.io/v1, kind: CustomResourceDefinition, metadata: {name: things.HOME.example.com}, spec: {
      group: HOME.example.com, scope: Namespaced, names: {kind: Thing, plural: things},
      versions: [{name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object}}}]}}`, rules: plainRules},
	"thing": {yaml: `{apiVersion: HOME.example.com/v1, kind: Thing, metadata: {name: a, namespace: HOME}}`, holder: "crd", rules: plainRules},
	// The server rejects the first of these, and package keep the second.
	"invalid": {yaml: `{apiVersion: v1, kind: ServiceAccount, metadata: {name: Bad_Name, namespace: HOME}}`, rules: plainRules},
	"stray":   {yaml: `{apiVersion: v1, kind: ConfigMap, metadata: {name: stray, namespace: HOME}}`, rules: plainRules},
}

// frequent are the candidates to draw from. A CRD is rare, because it takes seconds.
var frequent = []string{"pvc", "pvc", "pvc", "password", "password", "account", "account", "namespace", "thing", "invalid", "stray"}

// child is a desired candidate.
type child struct {
	Name       string
	Set, Stage int
	Rules      []keep.Rule
}

// history is what an operator wants of one owner, one spec after the other.
type history struct {
	ClusterScoped, KeepGoing bool
	Specs                    [][]child
}

func generate(seed uint64) history {
	r := rand.New(rand.NewPCG(seed, 0))
	h := history{ClusterScoped: r.IntN(2) == 0, KeepGoing: r.IntN(3) == 0}
	sets := 1 + r.IntN(3)/2
	pool := []string{frequent[r.IntN(len(frequent))], frequent[r.IntN(len(frequent))], frequent[r.IntN(len(frequent))]}
	for range 3 {
		var names []string
		for tries := 0; tries < 9 && len(names) < 2+r.IntN(2); tries++ {
			name := pool[r.IntN(len(pool))]
			for _, name := range []string{candidates[name].holder, name} {
				if name != "" && !slices.Contains(names, name) {
					names = append(names, name)
				}
			}
		}
		var spec []child
		stage := 0
		for _, name := range names {
			rules := candidates[name].rules
			stage += r.IntN(2)
			spec = append(spec, child{Name: name, Set: r.IntN(sets), Stage: stage, Rules: rules[r.IntN(len(rules))]})
		}
		h.Specs = append(h.Specs, spec)
	}
	return h
}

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
