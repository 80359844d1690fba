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

// naming recognizes object names that differ from run to run, because a controller builds them from
// random text, a time or a hash.
type naming struct {
	patterns map[string][]string // patterns such as "backup-*", by resource, longest first
	fixed    map[string]bool     // "resource name" for each name that two runs had in common
}

// learn compares the objects of two runs, and derives patterns from the names that differ.
func (n *naming) learn(a, b listing) {
	for resource := range b {
		first, second := n.plainNames(a, resource), n.plainNames(b, resource)
		for _, name := range first {
			if slices.Contains(second, name) {
				n.fixed[resource+" "+name] = true
			}
		}

		// Pair each remaining name with the name in the other run that gives the longest pattern.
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

// plainNames returns the names of a resource's objects, with * for the parts known to be random.
func (n *naming) plainNames(l listing, resource string) (names []string) {
	aliases := n.aliases(l)
	for _, object := range l[resource] {
		names = append(names, aliases.replace(object.GetName()))
	}
	return names
}

// commonPattern splits a and b at dashes, and replaces the parts that differ by *. For example,
// "db-x7" and "db-k2" give "db-*". It returns "" if the numbers of parts differ.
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

	// The server appends five random characters. Check the length, because the pods of a
	// StatefulSet also have a generateName, but end with their ordinal.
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

// aliases maps random names, UIDs and IP addresses to placeholders that are the same in every run.
type aliases struct {
	names     *strings.Replacer
	addresses map[string]string
}

// aliases returns the aliases for all objects in l.
func (n *naming) aliases(l listing) aliases {
	names, addresses := map[string]string{}, map[string]string{}
	for resource, object := range l.all() {
		stableName := n.stable(resource, object)
		if stableName != object.GetName() {
			names[object.GetName()] = stableName
		}
		key := keyOf(resource, object.GetNamespace(), stableName)
		names[string(object.GetUID())] = "<UID of " + key + ">"
		addresses[addressOf(resource, object)] = "<address of " + key + ">"
	}

	delete(names, "") // an empty UID would match everywhere
	return aliases{replacerOf(names), addresses}
}

// replacerOf returns a Replacer from the keys of names to their values that prefers longer keys.
func replacerOf(names map[string]string) *strings.Replacer {
	var pairs []string
	for _, name := range slices.SortedFunc(maps.Keys(names), longestFirst) {
		pairs = append(pairs, name, names[name])
	}
	return strings.NewReplacer(pairs...)
}

func longestFirst(a, b string) int { return cmp.Or(len(b)-len(a), cmp.Compare(a, b)) }

var addressPattern = regexp.MustCompile(`\b\d+\.\d+\.\d+\.\d+\b`)

// replace substitutes the placeholders for all random names, UIDs and addresses in text.
func (a aliases) replace(text string) string {
	text = addressPattern.ReplaceAllStringFunc(text, func(ip string) string { return cmp.Or(a.addresses[ip], ip) })

	// Repeat, because a generated name can contain another one, which can contain a third.
	for range 3 {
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

// keyOf returns the key of an object in states and reports, such as "pods default/web".
func keyOf(resource, namespace, name string) string {
	return resource + " " + strings.TrimPrefix(namespace+"/"+name, "/")
}

// mentioned returns the resources of the objects whose UID, generated name or address occurs in an
// object of the resources in referrers. The result may contain duplicates.
func (l listing) mentioned(referrers []string) (resources []string) {
	text := fmt.Sprint(l.only(referrers))
	occurs := func(part string) bool { return part != "" && strings.Contains(text, part) }
	isMentioned := func(resource string, object *unstructured.Unstructured) bool {
		if occurs(string(object.GetUID())) || occurs(addressOf(resource, object)) {
			return true
		}
		return object.GetGenerateName() != "" && occurs(object.GetName())
	}

	for resource, object := range l.all() {
		if isMentioned(resource, object) {
			resources = append(resources, resource)
		}
	}
	return resources
}
