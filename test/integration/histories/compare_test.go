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
	indexes = regexp.MustCompile(`\[[^]]*]`)
	// ignored is the identity of an object, what the server counts or derives from that, and Wherry's marks.
	ignored = regexp.MustCompile(`^status|^metadata\.(uid|resourceVersion|generation|creationTimestamp|managedFields|ownerReferences)|` +
		`controller-uid|job-name|daemonset\.template\.generation|wherry\.dev/`)
	notOwned  = regexp.MustCompile(`]order|targetPort0$`) // the latter is how a Go type says "not set"
	allocated = regexp.MustCompile(`clusterIP|[nN]odePort$`)
)

// differences describes how got differs from want, by field. Nulls are never applied. After an edit, only the operator's fields count.
func differences(h history, want, got, edited object) map[string]string {
	wanted, found, faults := leaves(want), leaves(got), map[string]string{}
	both := maps.Clone(wanted)
	maps.Copy(both, found)
	paths := sorted(both)
	for _, path := range paths {
		w, g := wanted[path], found[path]
		isParent := func(other string) bool { return strings.HasPrefix(other, path+".") }
		added := edited != nil && (w == "" || leaves(edited)[path] == "" || notOwned.MatchString(path+leaves(edited)[path]))
		if w == g || w == "null" || added || slices.ContainsFunc(paths, isParent) {
			continue
		}
		field := indexes.ReplaceAllString(path, "")
		for _, known := range sorted(h.fields) {
			if known = strings.ReplaceAll(known, ".0", ""); known != "spec" && strings.HasPrefix(field, known+".") {
				field = known
			}
		}
		if w+g == "{}" && strings.HasPrefix(short(path), "pod.") {
			field = "an empty object in a pod"
		}
		faults[short(field)] = fmt.Sprintf("%s is %s, and after Create %s", short(path), cmp.Or(g, "missing"), cmp.Or(w, "missing"))
	}
	return faults
}

// leaves returns the JSON of each plain value, empty object and empty list, by path. Items go by their keys, if they have any.
func leaves(obj object) map[string]string {
	all := map[string]string{}
	var walk func(path string, node any)
	walk = func(path string, node any) {
		if ignored.MatchString(path) {
			return
		}
		fields, _ := node.(tree)
		items, _ := node.([]any)
		for name, value := range fields {
			walk(strings.TrimPrefix(path+"."+name, "."), value)
		}
		for i, item := range items {
			inner, _ := item.(tree)
			key := fmt.Sprint(cmp.Or(inner["containerPort"], inner["port"], inner["whenUnsatisfiable"], inner["name"], any(i)))
			if inner["protocol"] == "UDP" {
				key += "/UDP"
			}
			walk(path+"["+key+"]", item)
			all[path+".[]order"] += "[" + key + "]"
		}
		if allocated.MatchString(path) && node != "None" && items == nil {
			all[path] = "allocated"
		} else if len(fields)+len(items) == 0 {
			all[path] = text(node)
		}
	}
	walk("", obj.Object)
	return all
}
