// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache_test

import (
	"bytes"
	"math/rand/v2"
	"regexp"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/yaml"
)

// skipTemplates are objects with choices, written <a|b>. They have keyed, atomic and set lists, empty values, values that the
// server rewrites, and defaults. One that does not begin with its metadata gets skipMetadata.
var skipTemplates = []string{
	`apiVersion: apps/v1, kind: Deployment, spec: {<|replicas: 1,|replicas: 0,> <|strategy: {},|strategy: {type: RollingUpdate},>
	  selector: {matchLabels: {app: a}}, template: {metadata: {labels: {app: a}}, spec: {
	  <|nodeSelector: {a: b},|nodeSelector: {a: b, c: d},> <|volumes: [{name: v, emptyDir: {}}],> containers: [<|{name: side, image: s},>
	  {name: main, image: <one|two>, <|args: [a, b],|args: [b, a],> <|resources: {},|resources: {limits: {cpu: "1"}},|resources: {limits: {cpu: 1000m}},>
	   <|ports: [{containerPort: 53}],|ports: [{containerPort: 53, protocol: UDP}],>
	   env: [<{name: A, value: a}, {name: B}|{name: B}, {name: A, value: a}|{name: C, valueFrom: {fieldRef: {fieldPath: metadata.name}}}>]}]}}}`,
	`apiVersion: v1, kind: Service, spec: {<|selector: {a: b},|selector: {a: c},> <|type: ClusterIP,>
	  ports: [<|{name: b, port: 81},> {name: a, port: 80, <|targetPort: 80|targetPort: web>}, <|{name: c, port: 82}>]}`,
	`apiVersion: v1, kind: ConfigMap, <|immutable: false,> data: {<|a: one,|a: two,> <|b: "">}`,
	`apiVersion: v1, kind: Secret, <data: {a: YQ==}|stringData: {a: a}|stringData: {a: b}>`,
	`apiVersion: example.com/v1, kind: Widget, spec: {<|size: 0,|size: 1,|size: 2,> <||unknown: [1],|unknown: null,>}`,
	`metadata: {name: one, <||annotations: {},|annotations: {a: b},> <|finalizers: [a/a],>},
	  apiVersion: example.com/v1, kind: Widget, spec: {<|size: 1>}, <||status: {}>`,
	`metadata: {name: one}, apiVersion: example.com/v1, kind: Widget, status: {phase: <Ready|Failed>}`,
}

const skipMetadata = `metadata: {name: one, <|labels: {},|labels: {a: b},|labels: {a: c, d: e},> <|finalizers: [a/a, a/b],|finalizers: [a/b, a/a],|finalizers: [a/c],>}`

var choice = regexp.MustCompile(`<[^>]*>`)

// choices pick one object of a template.
type choices [12]int

func randomChoices(random *rand.Rand) (c choices) {
	for n := range c {
		c[n] = random.IntN(12)
	}
	return c
}

func (c choices) object(template, namespace string) (*unstructured.Unstructured, error) {
	if !strings.HasPrefix(template, "metadata:") {
		template = skipMetadata + ", " + template
	}
	n := -1
	text := choice.ReplaceAllFunc([]byte("{"+template+"}"), func(all []byte) []byte {
		n++
		each := bytes.Split(all[1:len(all)-1], []byte("|"))
		return each[c[n]%len(each)]
	})
	u := &unstructured.Unstructured{}
	err := yaml.Unmarshal(bytes.Join(bytes.Fields(text), []byte(" ")), u)
	u.SetNamespace(namespace)
	return u, err
}
