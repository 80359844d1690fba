// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package yamlstream

import (
	"bytes"
	"errors"
	"io"

	"k8s.io/apimachinery/pkg/util/yaml"
)

// Decode returns the non-empty documents in text. If one is malformed, Decode returns the documents
// before it along with an error.
func Decode[T any](text []byte) ([]*T, error) {
	var documents []*T
	decoder := yaml.NewYAMLToJSONDecoder(bytes.NewReader(text))
	for {
		var document *T
		err := decoder.Decode(&document)
		if errors.Is(err, io.EOF) {
			return documents, nil
		}
		if err != nil {
			return documents, err
		}

		if document != nil {
			documents = append(documents, document)
		}
	}
}
