// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package fault

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

// naming knows the names that controllers make up, from a random text, a time or a hash.
type naming struct {
	patterns map[string][]string // by resource, such as "backup-*"
	fixed    map[string]bool     // resource and name of objects that two runs had
}

// learn finds the patterns of the names that only one of two runs has.
func (n *naming) learn(a, b listing) {
	for resource := range b {
		first, second := n.plainNames(a, resource), n.plainNames(b, resource)
		for _, name := range first {
			if slices.Contains(second, name) {
				n.fixed[resource+" "+name] = true
			}
		}
		isFixed := func(name string) bool { return n.fixed[resource+" "+name] }
		second = slices.DeleteFunc(second, isFixed)
		for _, name := range slices.DeleteFunc(first, isFixed) {
			best := ""
			for _, other := range second {
				if p := commonPattern(name, other); len(p) > len(best) {
					best = p
				}
			}
			if best != "" {
				n.patterns[resource] = append(n.patterns[resource], best)
			}
		}
		slices.SortFunc(n.patterns[resource], longestFirst)
	}
}

// plainNames returns the names of a resource, without the random parts that are known.
func (n *naming) plainNames(l listing, resource string) (names []string) {
	aliases := n.aliases(l)
	for _, object := range l[resource] {
		names = append(names, aliases.replace(object.GetName()))
	}
	return names
}

// commonPattern returns a name with * for each part in which two differ, or "" if they have different shapes.
func commonPattern(a, b string) string {
	parts, others := strings.Split(a, "-"), strings.Split(b, "-")
	if len(parts) != len(others) {
		return ""
	}
	for i := range parts {
		if parts[i] != others[i] {
			parts[i] = "*"
		}
	}
	return strings.Join(parts, "-")
}

// maxPrefix is how much of a generateName the server uses.
const maxPrefix = 58

// stable returns the name of an object with * for its random parts.
func (n *naming) stable(resource string, object *unstructured.Unstructured) string {
	name, prefix := object.GetName(), object.GetGenerateName()
	prefix = prefix[:min(len(prefix), maxPrefix)]
	// The pods of a StatefulSet have a generateName too, but end with their number.
	if prefix != "" && strings.HasPrefix(name, prefix) && len(name) == len(prefix)+5 {
		name = prefix + "*"
	}
	for _, p := range n.patterns[resource] {
		if !n.fixed[resource+" "+name] && commonPattern(p, name) == p {
			return p
		}
	}
	return name
}

// aliases say what random names, UIDs and addresses stand for.
type aliases struct {
	names     *strings.Replacer
	addresses map[string]string
}

func (n *naming) aliases(l listing) aliases {
	names, addresses := map[string]string{}, map[string]string{}
	for resource, object := range l.all() {
		stable := n.stable(resource, object)
		if stable != object.GetName() {
			names[object.GetName()] = stable
		}
		key := keyOf(resource, object.GetNamespace(), stable)
		names[string(object.GetUID())] = "<UID of " + key + ">"
		addresses[addressOf(resource, object)] = "<address of " + key + ">"
	}
	delete(names, "")
	return aliases{replacerOf(names), addresses}
}

func replacerOf(names map[string]string) *strings.Replacer {
	var pairs []string
	for _, name := range slices.SortedFunc(maps.Keys(names), longestFirst) {
		pairs = append(pairs, name, names[name])
	}
	return strings.NewReplacer(pairs...)
}

func longestFirst(a, b string) int { return cmp.Or(len(b)-len(a), cmp.Compare(a, b)) }

var addressPattern = regexp.MustCompile(`\b\d+\.\d+\.\d+\.\d+\b`)

func (a aliases) replace(text string) string {
	text = addressPattern.ReplaceAllStringFunc(text, func(ip string) string { return cmp.Or(a.addresses[ip], ip) })
	for range 3 { // a name can be made of another one, which is made of a third
		text = a.names.Replace(text)
	}
	return text
}

// addressOf returns the address that the cluster gave to a pod or a Service.
func addressOf(resource string, object *unstructured.Unstructured) (address string) {
	switch resource {
	case "pods":
		address, _, _ = unstructured.NestedString(object.Object, "status", "podIP")
	case "services":
		address, _, _ = unstructured.NestedString(object.Object, "spec", "clusterIP")
	}
	return address
}

func keyOf(resource, namespace, name string) string {
	return resource + " " + strings.TrimPrefix(namespace+"/"+name, "/")
}

// mentioned returns the resources whose UIDs, generated names or addresses are in the objects of the given ones.
func (l listing) mentioned(by []string) (resources []string) {
	text := fmt.Sprint(l.only(by))
	in := func(part string) bool { return part != "" && strings.Contains(text, part) }
	for resource, object := range l.all() {
		if in(string(object.GetUID())) || in(addressOf(resource, object)) || object.GetGenerateName() != "" && in(object.GetName()) {
			resources = append(resources, resource)
		}
	}
	return resources
}
