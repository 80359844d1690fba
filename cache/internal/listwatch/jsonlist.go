// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package listwatch

import (
	"encoding/json/jsontext"
	"errors"
	"fmt"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/internal/kubejson"
	"github.com/wherry-dev/wherry/internal/rawjson"
)

// errNoList is the error for a successful response that has something else than a list, as a gateway
// may send. Taking it for an empty list would delete every cached object.
var errNoList = errors.New("the response is not a list")

// splitJSONList returns the metadata and the items of a list of itemKind. Each item is a valid JSON
// object, and shares memory with body.
//
// The list is never parsed as a whole. JSON decoders stop at a depth of 10,000, and the list adds two
// levels, so one object that the server has barely accepted would make its whole kind unreadable.
func splitJSONList(body []byte, itemKind string) (metadata metav1.ListMeta, items [][]byte, err error) {
	// rawjson only matches brackets and quotes, so each part is checked when it is used.
	members, isObject := rawjson.ObjectOf(body)
	if !isObject {
		return metadata, nil, fmt.Errorf("%w: it is not a complete JSON object with unique names", errNoList)
	}
	if text := members.Get([]byte("metadata")); text != nil {
		if err := kubejson.Unmarshal(text, &metadata); err != nil {
			return metadata, nil, err
		}
	}

	kind, array := string(members.Get([]byte("kind"))), members.Get([]byte("items"))
	if kind == `"Status"` {
		return metadata, nil, fmt.Errorf("%w: the server answered with a Status", errNoList)
	}
	if array == nil {
		// A mock server may omit the items of an empty list, and even its kind.
		if kind == `"`+itemKind+`List"` || (kind == "" && metadata.ResourceVersion != "") {
			return metadata, nil, nil
		}
		return metadata, nil, fmt.Errorf("%w: it has no items", errNoList)
	}

	items, err = splitItems(array)
	return metadata, items, err
}

// splitItems returns the elements of a list's items, after checking that each is a valid object.
func splitItems(array []byte) ([][]byte, error) {
	items := rawjson.ElementsOf(array)
	if len(items) == 0 {
		var none []struct{}
		return nil, kubejson.Unmarshal(array, &none) // fails unless the array is empty or null
	}

	for i, item := range items {
		if item[0] != '{' || !jsontext.Value(item).IsValid(jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true)) {
			return nil, fmt.Errorf("item %d%s is not a valid JSON object, or is nested more than 10,000 levels deep", i, nameOfItem(item))
		}
	}
	return items, nil
}

// nameOfItem returns " (NAMESPACE/NAME)" for an item that can't be decoded, or "" if it shows no name.
func nameOfItem(item []byte) string {
	members, _ := rawjson.ObjectOf(item)
	metadata, _ := rawjson.ObjectOf(members.Get([]byte("metadata")))

	var name, namespace string
	if kubejson.Unmarshal(metadata.Get([]byte("name")), &name) != nil {
		return ""
	}
	if kubejson.Unmarshal(metadata.Get([]byte("namespace")), &namespace) == nil {
		name = namespace + "/" + name
	}
	return " (" + name + ")"
}
