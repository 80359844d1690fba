// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package external

import (
	"encoding/base64"
	"encoding/json"
	"maps"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"sync"

	corev1 "k8s.io/api/core/v1"
)

// A Secret can also hold values such as a port or a type. Redacting very short ones would garble
// messages without hiding anything.
const (
	minSecretValue = 4
	minJSONString  = 8
)

// A redactor collects the secrets of one reconcile, and removes them from error messages.
type redactor struct {
	mu     sync.Mutex
	values []string
}

func (r *redactor) add(values ...string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, value := range values {
		if value != "" && !slices.Contains(r.values, value) {
			r.values = append(r.values, value)
		}
	}
}

// addSecret adds the values of secret, which may be nil.
func (r *redactor) addSecret(secret *corev1.Secret) {
	if secret == nil {
		return
	}

	for _, data := range secret.Data {
		if value := strings.TrimSpace(string(data)); len(value) >= minSecretValue {
			r.add(value)
		}
		for _, value := range stringsInJSON(data) {
			if len(value) >= minJSONString {
				r.add(value)
			}
		}
	}
}

// clean returns text without the secrets, also in the encodings in which a provider may echo them.
func (r *redactor) clean(text string) string {
	r.mu.Lock()
	defer r.mu.Unlock()

	unquote := func(quoted string) string { return quoted[1 : len(quoted)-1] }
	var forms []string
	for _, value := range r.values {
		inJSON, _ := json.Marshal(value) // a string always encodes
		forms = append(forms, value, unquote(string(inJSON)), unquote(strconv.Quote(value)),
			url.QueryEscape(value), url.PathEscape(value), base64.StdEncoding.EncodeToString([]byte(value)))
	}

	// A Replacer prefers its earlier pairs, and one value can be the start of another.
	slices.SortFunc(forms, func(a, b string) int { return len(b) - len(a) })
	var pairs []string
	for _, form := range forms {
		pairs = append(pairs, form, "[redacted]")
	}
	return strings.NewReplacer(pairs...).Replace(text)
}

// stringsInJSON returns the string values in data, or nothing if data is not JSON.
func stringsInJSON(data []byte) []string {
	var tree any
	if json.Unmarshal(data, &tree) != nil {
		return nil
	}
	return stringsIn(tree)
}

func stringsIn(tree any) (found []string) {
	switch tree := tree.(type) {
	case string:
		return []string{tree}
	case map[string]any:
		return stringsIn(slices.Collect(maps.Values(tree)))
	case []any:
		for _, item := range tree {
			found = append(found, stringsIn(item)...)
		}
	}
	return found
}
