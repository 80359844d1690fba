// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package unchanged

import (
	"fmt"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/json"
)

const (
	ownsA      = `{"f:a":{}}`
	ownsValues = `{".":{},"v:1":{},"v:2":{}}`
	ownsItem   = `{"k:{\"name\":\"web\"}":{".":{},"f:name":{},"f:port":{}}}`
	webItem    = `[{"name":"web","port":1}]`
)

// specCases have the field sets of two managers, the spec that the first one applies, and the stored spec.
var specCases = map[string]struct {
	ours, theirs, body, stored string
	unchanged                  bool
}{
	"equal":             {ownsA, `{"f:b":{}}`, `{"a":1}`, `{"a":1,"b":2}`, true},
	"another number":    {ownsA, `{}`, `{"a":1}`, `{"a":2}`, false},
	"another text":      {ownsA, `{}`, `{"a":"x"}`, `{"a":"y"}`, false},
	"an escaped text":   {ownsA, `{}`, `{"a":"\/"}`, `{"a":"/"}`, true},
	"a missing field":   {ownsA, `{}`, `{"a":1}`, `{}`, false},
	"a dropped field":   {`{"f:a":{},"f:b":{}}`, `{}`, `{"a":1}`, `{"a":1,"b":2}`, false},
	"a field not owned": {ownsA, `{}`, `{"b":2}`, `{"a":1,"b":2}`, false},
	"an atomic value":   {`{}`, `{}`, `{"b":2,"a":1}`, `{"a":1,"b":2}`, true},
	"parts of others":   {`{}`, ownsA, `{"a":1}`, `{"a":1}`, false},
	"values":            {ownsValues, `{}`, `[1,2]`, `[1,3,2]`, true},
	"reordered values":  {ownsValues, `{}`, `[1,2]`, `[2,1]`, false},
	"a dropped value":   {ownsValues, `{}`, `[1]`, `[1,2]`, false},
	"a missing value":   {ownsValues, `{}`, `[1,2]`, `[1]`, false},
	"a repeated value":  {ownsValues, `{}`, `[1,2]`, `[1,2,2]`, false},
	"a sidecar":         {ownsItem, `{}`, webItem, `[{"name":"proxy"},{"name":"web","port":1}]`, true},
	"a changed item":    {ownsItem, `{}`, webItem, `[{"name":"web","port":2}]`, false},
	"an invalid key":    {`{"k:{":{}}`, `{}`, webItem, webItem, false},
	"text after a key":  {`{"k:{\"name\":\"web\"}x":{}}`, `{}`, webItem, webItem, false},
	"a truncated key":   {`{"k:{\"name\":\"web":{}}`, `{}`, webItem, webItem, false},
	"an empty key":      {`{"k:{}":{}}`, `{}`, webItem, webItem, false},
	"an invalid body":   {ownsA, `{}`, `{"a":`, `{"a":1}`, false},
	"a stored escape":   {ownsA, `{}`, `{"a":"/"}`, `{"a":"\/"}`, true},
	"a keyless item":    {ownsItem, `{}`, webItem, `[{},{"name":"web","port":1}]`, true},
	"two keys":          {`{"k:{\"a\":1,\"b\":2}":{}}`, `{}`, `[{"a":1,"b":2}]`, `[{"a":1,"b":1},{"a":1,"b":2}]`, true},
	"one item twice":    {`{"k:{\"a\":1}":{},"k:{\"b\":2}":{}}`, `{}`, `[{"a":1,"b":2},{"b":2}]`, `[{"a":1,"b":2}]`, false},
	"text for a list":   {`{".":{}}`, `{}`, `"a"`, `[]`, false},
	"a missing object":  {`{"f:a":{".":{}}}`, `{}`, `{"a":{}}`, `{}`, false},
	"a long list":       {ownsValues, `{}`, `[1,2]`, `[1,2` + strings.Repeat(",3", maxItems-2) + `]`, true},
	"too long a list":   {ownsValues, `{}`, `[1,2]`, `[1,2` + strings.Repeat(",3", maxItems-1) + `]`, false},
}

func isApplied(t *testing.T, target Target, body, stored string) bool {
	t.Helper()
	obj := &metav1.PartialObjectMetadata{}
	err := json.Unmarshal([]byte(stored), obj)
	if err != nil {
		t.Fatal(err)
	}
	return applied(&Write{Target: target, Body: []byte(body)}, obj, []byte(stored))
}

const (
	bodyFormat   = `{"apiVersion":"v1","kind":"Pod","metadata":{%s},"spec":%s}`
	storedFormat = `{"apiVersion":"v1","kind":"Pod","metadata":{"name":"web","uid":"u","resourceVersion":"7","managedFields":[
		{"manager":"us","operation":"Apply","apiVersion":"v1","fieldsV1":{"f:spec":%s}},
		{"manager":"them","operation":"Update","apiVersion":"v1","fieldsV1":{"f:spec":%s}}]},"spec":%s}`
)

func TestApplyIsUnchangedOnlyWithEqualFieldsAndValues(t *testing.T) {
	for name, test := range specCases {
		body, stored := fmt.Sprintf(bodyFormat, `"name":"web"`, test.body), fmt.Sprintf(storedFormat, test.ours, test.theirs, test.stored)
		if got := isApplied(t, Target{Manager: "us"}, body, stored); got != test.unchanged {
			t.Errorf("%s: got %t, want %t", name, got, test.unchanged)
		}
	}
}

func TestApplyIsUnchangedOnlyForItsEntryAndPreconditions(t *testing.T) {
	stored := fmt.Sprintf(storedFormat, ownsA, ownsA, `{"a":1}`)
	for name, test := range map[string]struct {
		manager, subresource, metadata string
		unchanged                      bool
	}{
		"preconditions that hold":  {"us", "", `"uid":"u","resourceVersion":"7"`, true},
		"another UID":              {"us", "", `"uid":"v"`, false},
		"an old resourceVersion":   {"us", "", `"resourceVersion":"6"`, false},
		"a new label":              {"us", "", `"labels":{"a":"b"}`, false},
		"another subresource":      {"us", "status", "", false},
		"a new manager":            {"new", "", "", false},
		"the manager of an update": {"them", "", "", false},
	} {
		target, body := Target{Manager: test.manager, SubResource: test.subresource}, fmt.Sprintf(bodyFormat, test.metadata, `{"a":1}`)
		if got := isApplied(t, target, body, stored); got != test.unchanged {
			t.Errorf("%s: got %t, want %t", name, got, test.unchanged)
		}
	}
}

// entry returns an entry of managedFields.
func entry(manager, operation, fields string) string {
	return fmt.Sprintf(`{"manager":%q,"operation":%q,"apiVersion":"v1","fieldsV1":%s}`, manager, operation, fields)
}

func TestApplyIsJudgedByAllEntries(t *testing.T) {
	const (
		spec     = `"metadata":{},"spec":{"a":1}`
		labelled = `"metadata":{"labels":{"a":"b"}},"spec":{"a":1}`
		fieldRef = `"metadata":{},"valueFrom":{"fieldRef":{"fieldPath":"p"}}`
		ownsRef  = `{"f:valueFrom":{"f:fieldRef":{}}}`
		stored   = `{"apiVersion":"v1","metadata":{"labels":{"a":"b"},"managedFields":[%s]},"spec":{"a":1},
			"valueFrom":{"fieldRef":{"apiVersion":"v1","fieldPath":"p"}}}`
	)
	ofSpec, ofRef := entry("us", "Apply", `{"f:spec":{}}`), entry("us", "Apply", ownsRef)
	ofLabel := entry("us", "Apply", `{"f:spec":{},"f:metadata":{"f:labels":{"f:a":{}}}}`)
	update, apply := entry("them", "Update", "{}"), entry("them", "Apply", "{}")
	ofStatus := `{"manager":"us","operation":"Apply","subresource":"status","fieldsV1":{}}`
	for name, test := range map[string]struct {
		group, body string
		entries     []string
		unchanged   bool
	}{
		"a label":                  {"", labelled, []string{ofLabel}, true},
		"a dropped label":          {"", spec, []string{ofLabel}, false},
		"dropped metadata":         {"", spec, []string{entry("us", "Apply", `{"f:spec":{},"f:metadata":{}}`)}, false},
		"no metadata":              {"", `"spec":{"a":1}`, []string{ofSpec}, false},
		"no entry of ours":         {"", `"metadata":{}`, []string{update}, false},
		"another version":          {"", spec, []string{strings.Replace(ofSpec, "v1", "v2", 1)}, false},
		"an entry without fields":  {"", spec, []string{ofSpec, "{}"}, false},
		"unreadable fields":        {"", spec, []string{ofSpec, entry("them", "Update", "[]")}, false},
		"parts of a third manager": {"", spec, []string{ofSpec, update, entry("third", "Update", `{"f:spec":`+ownsA+"}")}, false},
		"a default":                {"", fieldRef, []string{apply, ofRef, update}, true},
		"a default in apps":        {"apps", fieldRef, []string{ofRef}, true},
		"a default in batch":       {"batch", fieldRef, []string{ofRef}, true},
		"a default in a CRD":       {"example.com", fieldRef, []string{ofRef}, false},
		"a shared default":         {"", fieldRef, []string{ofRef, entry("them", "Update", ownsRef)}, false},
		"a default, then an apply": {"", fieldRef, []string{ofRef, apply}, false},
		"a default, then a status": {"", fieldRef, []string{ofRef, ofStatus}, false},
	} {
		target := Target{Manager: "us", Kind: schema.GroupVersionKind{Group: test.group}}
		got := isApplied(t, target, `{"apiVersion":"v1",`+test.body+"}", fmt.Sprintf(stored, strings.Join(test.entries, ",")))
		if got != test.unchanged {
			t.Errorf("%s: got %t, want %t", name, got, test.unchanged)
		}
	}
}
