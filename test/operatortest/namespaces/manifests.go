// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/yaml"
)

type object = unstructured.Unstructured

// A manifest is an object with the text that it was read from.
type manifest struct {
	*object
	text []byte
}

type manifests []manifest

// readManifests returns the objects in a file of YAML documents.
func readManifests(file string) (all manifests, err error) {
	content, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}

	reader := yaml.NewYAMLReader(bufio.NewReader(bytes.NewReader(content)))
	for {
		text, err := reader.Read()
		if errors.Is(err, io.EOF) {
			return all, nil
		}
		if err == nil {
			err = all.add(text)
		}
		if err != nil {
			return nil, fmt.Errorf("read %s: %w", file, err)
		}
	}
}

// add appends the object in a document or, if it is a list, its items.
func (m *manifests) add(text []byte) error {
	var o *object // stays nil for an empty document
	if err := yaml.Unmarshal(text, &o); err != nil || o == nil {
		return err
	}
	if !o.IsList() {
		*m = append(*m, manifest{o, text})
		return nil
	}

	return o.EachListItem(func(item runtime.Object) error {
		text, err := runtime.Encode(unstructured.UnstructuredJSONScheme, item)
		if err != nil {
			return err
		}
		return m.add(text)
	})
}

func (m manifests) namespaces() (found []*object) {
	for _, o := range m {
		if kindOf(o.object) == "Namespace" {
			found = append(found, o.object)
		}
	}
	return found
}

// withoutNamespaces returns all objects but the Namespaces, as YAML documents.
func (m manifests) withoutNamespaces() (text []byte) {
	for _, o := range m {
		if kindOf(o.object) != "Namespace" {
			text = fmt.Appendf(text, "---\n%s", o.text)
		}
	}
	return text
}

// kindOf returns a kind with its group, such as "Secret" or "Deployment.apps".
func kindOf(o *object) string { return o.GroupVersionKind().GroupKind().String() }
