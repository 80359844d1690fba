// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package yamlstream

import (
	"bufio"
	"bytes"
	"errors"
	"io"
	"slices"

	"k8s.io/apimachinery/pkg/util/yaml"
)

// Split returns the text of each document, including those that have only comments. If a separator
// is malformed, Split returns the documents before it along with an error.
func Split(text []byte) ([][]byte, error) {
	// Before v0.38, apimachinery loses a last line that has no line end and exactly fills its buffer.
	if len(text) > 0 && !bytes.HasSuffix(text, []byte("\n")) {
		text = append(slices.Clip(text), '\n')
	}

	var documents [][]byte
	reader := yaml.NewYAMLReader(bufio.NewReader(bytes.NewReader(text)))
	for {
		document, err := reader.Read()
		if errors.Is(err, io.EOF) {
			return documents, nil
		}
		if err != nil {
			return documents, err
		}
		documents = append(documents, document)
	}
}

// Decode returns the non-empty documents in text. If one is malformed, Decode returns the documents
// before it along with an error.
func Decode[T any](text []byte) ([]*T, error) {
	texts, splitErr := Split(text)

	var documents []*T
	for _, text := range texts {
		var document *T
		if err := yaml.Unmarshal(text, &document); err != nil {
			return documents, err
		}
		if document != nil {
			documents = append(documents, document)
		}
	}
	return documents, splitErr
}
