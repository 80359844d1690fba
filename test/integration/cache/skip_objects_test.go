// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache_test

import (
	"math/rand/v2"
	"regexp"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/yaml"
)

// skipTemplates generate the objects of TestSkippedWritesChangeNothing. A template is the content
// of a YAML flow mapping, in which <a|b> stands for either a or b. An alternative may be empty, so
// <|a> is an optional a. A template that does not begin with its metadata gets skipMetadata.
var skipTemplates = []string{
	deploymentTemplate,

	// A list whose key has a default (the protocol), and a value that is a number or a string.
	`apiVersion: v1, kind: Service,
	spec: {
		<|selector: {a: b},|selector: {a: c},>
		<|type: ClusterIP,>
		ports: [<|{name: b, port: 81},>
			{name: a, port: 80, <|targetPort: 80|targetPort: web>},
			<|{name: c, port: 82}>]}`,

	// Zero values.
	`apiVersion: v1, kind: ConfigMap, <|immutable: false,> data: {<|a: one,|a: two,> <|b: "">}`,

	// The server moves stringData into data. YQ== is "a" in base64.
	`apiVersion: v1, kind: Secret, <data: {a: YQ==}|stringData: {a: a}|stringData: {a: b}>`,

	// A field that is not in the schema.
	`apiVersion: example.com/v1, kind: Widget,
	spec: {<|size: 0,|size: 1,|size: 2,> <||unknown: [1],|unknown: null,>}`,

	// Empty maps.
	`metadata: {name: one, <||annotations: {},|annotations: {a: b},> <|finalizers: [a/a],>},
	apiVersion: example.com/v1, kind: Widget, spec: {<|size: 1>}, <||status: {}>`,

	// The status subresource.
	widgetHeader + `status: {phase: <Ready|Failed>}`,
}

// deploymentTemplate has defaults, keyed and atomic lists, and a quantity that the server rewrites.
const deploymentTemplate = `apiVersion: apps/v1, kind: Deployment,
	spec: {
		<|replicas: 1,|replicas: 0,>
		<|strategy: {},|strategy: {type: RollingUpdate},>
		selector: {matchLabels: {app: a}},
		template: {metadata: {labels: {app: a}}, spec: {
			<|nodeSelector: {a: b},|nodeSelector: {a: b, c: d},>
			<|volumes: [{name: v, emptyDir: {}}],>
			containers: [<|{name: side, image: s},> {
				name: main,
				image: <one|two>,
				<|args: [a, b],|args: [b, a],>
				<|resources: {},|resources: {limits: {cpu: "1"}},|resources: {limits: {cpu: 1000m}},>
				<|ports: [{containerPort: 53}],|ports: [{containerPort: 53, protocol: UDP}],>
				env: [<{name: A, value: a}, {name: B}
					|{name: B}, {name: A, value: a}
					|{name: C, valueFrom: {fieldRef: {fieldPath: metadata.name}}}>]}]}}}`

// widgetHeader begins the template of a Widget whose metadata does not vary.
const widgetHeader = `metadata: {name: one}, apiVersion: example.com/v1, kind: Widget, `

// skipMetadata varies a map and a list of type set.
const skipMetadata = `metadata: {name: one,
	<|labels: {},|labels: {a: b},|labels: {a: c, d: e},>
	<|finalizers: [a/a, a/b],|finalizers: [a/b, a/a],|finalizers: [a/c],>}`

var choicePattern = regexp.MustCompile(`<[^>]*>`)

// choiceRange is divisible by 2, 3 and 4, so that all alternatives are equally likely.
const choiceRange = 12

// choices picks one object of a template. Element n is the index of the alternative for the n-th
// <...>, modulo their number. No template has more than 12 of them.
type choices [12]int

func randomChoices(random *rand.Rand) (c choices) {
	for n := range c {
		c[n] = random.IntN(choiceRange)
	}
	return c
}

// object fills in a template and parses it.
func (c choices) object(template, namespace string) (*unstructured.Unstructured, error) {
	if !strings.HasPrefix(template, "metadata:") {
		template = skipMetadata + ", " + template
	}

	position := -1
	text := choicePattern.ReplaceAllStringFunc("{"+template+"}", func(choice string) string {
		position++
		alternatives := strings.Split(strings.Trim(choice, "<>"), "|")
		return alternatives[c[position]%len(alternatives)]
	})
	oneLine := strings.Join(strings.Fields(text), " ")

	u := &unstructured.Unstructured{}
	err := yaml.Unmarshal([]byte(oneLine), u)
	u.SetNamespace(namespace)
	return u, err
}
