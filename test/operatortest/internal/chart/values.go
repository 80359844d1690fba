// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package chart

import (
	"bytes"
	"regexp"
	"strings"
	"text/template"

	"sigs.k8s.io/yaml"
)

// values returns values.yaml, with the installer's settings as defaults.
func (in *installer) values() ([]byte, error) {
	page, err := template.New("values.yaml").Funcs(template.FuncMap{"field": field}).ParseFS(embedded, "files/values.yaml")
	if err != nil {
		return nil, err
	}
	repository, tag := in.image()
	// The chart's appVersion has the tag. So helm upgrade --reuse-values brings the new image, and helm package can choose one.
	if !strings.Contains(tag, "@") {
		tag = ""
	}
	ports := fields{}
	for _, port := range find(in.container, "ports") {
		ports[textAt(port, "name")] = port["containerPort"]
	}
	var text bytes.Buffer
	err = page.Execute(&text, struct {
		Repository, Tag, WhyNotNamespaced string
		Spec, Pod, Container, Ports       fields
		ServiceMonitor, NetworkPolicy     bool
	}{
		repository, tag, in.whyNotNamespaced(),
		find(in.deployment.Object, "spec")[0], in.pod, in.container, ports,
		len(in.ofKind("ServiceMonitor")) > 0, len(in.ofKind("NetworkPolicy")) > 0,
	})
	return text.Bytes(), err
}

// image returns the parts of the operator's image. A digest belongs to the tag, as in v1@sha256:… or @sha256:….
func (in *installer) image() (repository, tag string) {
	image := textAt(in.container, "image")
	repository, _, _ = strings.Cut(image, "@")
	if colon := strings.LastIndex(repository, ":"); colon > strings.LastIndex(repository, "/") { // an earlier one belongs to a port
		repository = repository[:colon]
	}
	return repository, strings.TrimPrefix(image[len(repository):], ":")
}

var lineStart = regexp.MustCompile(`(?m)^.`)

// field returns a key with its value as indented YAML. The YAML text empty stands for a missing value.
func field(indent int, key string, value any, empty string) (string, error) {
	text, err := yaml.Marshal(fields{key: value})
	if value == nil {
		text = []byte(key + ": " + empty)
	}
	return lineStart.ReplaceAllString(strings.TrimSuffix(string(text), "\n"), strings.Repeat(" ", indent)+"$0"), err
}
