// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package histories

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
)

var (
	listIndexes = regexp.MustCompile(`\[[^]]*]`)

	// ignored matches the paths that are never compared: the status, the identity of an object,
	// what the server counts or derives from that, and Wherry's own labels and annotations.
	ignored = regexp.MustCompile(`^status|` +
		`^metadata\.(uid|resourceVersion|generation|creationTimestamp|managedFields|ownerReferences)|` +
		`controller-uid|job-name|daemonset\.template\.generation|wherry\.dev/`)

	// notOwned matches a path followed by its value, if the operator does not control it: the order
	// of a list, and a targetPort of 0, which is how the Go type says "not set".
	notOwned = regexp.MustCompile(`]order|targetPort0$`)

	// allocated matches the paths whose values the server picks anew for each object.
	allocated = regexp.MustCompile(`clusterIP|[nN]odePort$`)
)

// differences returns a description for each field in which got differs from want. If a person has
// edited the child, beforeEdit is the operator's manifest, and only its fields are compared.
// Otherwise, beforeEdit is nil.
func differences(h history, want, got, beforeEdit object) map[string]string {
	wantValues, gotValues := flatten(want), flatten(got)
	union := maps.Clone(wantValues)
	maps.Copy(union, gotValues)
	paths := sortedKeys(union)

	byField := map[string]string{}
	for _, path := range paths {
		wantValue, gotValue := wantValues[path], gotValues[path]
		if wantValue == gotValue || wantValue == "null" { // nulls are never applied
			continue
		}
		if beforeEdit != nil && (wantValue == "" || !setsPath(beforeEdit, path)) {
			continue
		}
		isNested := func(other string) bool { return strings.HasPrefix(other, path+".") }
		if slices.ContainsFunc(paths, isNested) {
			continue // the nested path is reported instead
		}

		field := h.enclosingField(path)
		emptyVersusMissing := wantValue+gotValue == "{}"
		if emptyVersusMissing && strings.HasPrefix(shortPath(path), "pod.") {
			field = "an empty object in a pod"
		}
		byField[shortPath(field)] = fmt.Sprintf("%s is %s, and after Create %s",
			shortPath(path), cmp.Or(gotValue, "missing"), cmp.Or(wantValue, "missing"))
	}
	return byField
}

// setsPath reports whether a manifest determines the value at a path.
func setsPath(manifest object, path string) bool {
	value := flatten(manifest)[path]
	return value != "" && !notOwned.MatchString(path+value)
}

// enclosingField returns the field of testdata/fields.yaml that contains a path, or else the path
// itself. The result has no list indexes.
func (k *kind) enclosingField(path string) string {
	field := listIndexes.ReplaceAllString(path, "")
	for _, known := range sortedKeys(k.fields) {
		known = strings.ReplaceAll(known, ".0", "")
		if known != "spec" && strings.HasPrefix(field, known+".") {
			field = known
		}
	}
	return field
}

// itemKey identifies an item of a list by its merge key, or by its index if it has none.
func itemKey(item any, index int) string {
	fields, _ := item.(jsonObject)
	key := cmp.Or(fields["containerPort"], fields["port"], fields["whenUnsatisfiable"],
		fields["name"], any(index))
	if fields["protocol"] == "UDP" {
		return fmt.Sprint(key) + "/UDP"
	}
	return fmt.Sprint(key)
}

// flatten returns the JSON of each scalar, empty object and empty list, by a path such as
// "spec.ports[80].name". The order of a list gets an entry of its own, such as
// "spec.ports.[]order".
func flatten(obj object) map[string]string {
	all := map[string]string{}
	var walk func(path string, node any)
	walk = func(path string, node any) {
		if ignored.MatchString(path) {
			return
		}

		fields, _ := node.(jsonObject)
		items, _ := node.([]any)
		for name, value := range fields {
			walk(strings.TrimPrefix(path+"."+name, "."), value)
		}
		for i, item := range items {
			key := itemKey(item, i)
			walk(path+"["+key+"]", item)
			all[path+".[]order"] += "[" + key + "]"
		}

		if allocated.MatchString(path) && node != "None" && items == nil {
			all[path] = "allocated"
		} else if len(fields)+len(items) == 0 {
			all[path] = toJSON(node)
		}
	}
	walk("", obj.Object)
	return all
}
