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
// random text, a time or a hash. To match up such objects across runs, it masks the varying parts
// with *. For example, "backup-x7" in one run and "backup-k2" in another both become "backup-*".
type naming struct {
	patterns map[string][]string // patterns such as "backup-*", by resource, longest first
	fixed    map[objectName]bool // the names that two runs had in common, which are never masked
}

type objectName struct{ resource, name string }

// learn compares the object names in two runs. It records the names that occur in both as fixed,
// and derives a pattern for each remaining name from the most similar one in the other run.
func (n *naming) learn(a, b listing) {
	for resource := range b {
		first, second := n.maskedNames(a, resource), n.maskedNames(b, resource)
		for _, name := range first {
			if slices.Contains(second, name) {
				n.fixed[objectName{resource, name}] = true
			}
		}

		onlyInFirst, onlyInSecond := n.withoutFixed(resource, first), n.withoutFixed(resource, second)
		for _, name := range onlyInFirst {
			if pattern := longestPattern(name, onlyInSecond); pattern != "" {
				n.patterns[resource] = append(n.patterns[resource], pattern)
			}
		}
		slices.SortFunc(n.patterns[resource], longestFirst)
	}
}

// maskedNames returns the names of a resource's objects, with * for the parts known to be random.
func (n *naming) maskedNames(l listing, resource string) (names []string) {
	aliases := n.aliases(l)
	for _, object := range l[resource] {
		names = append(names, aliases.replace(object.GetName()))
	}
	return names
}

func (n *naming) withoutFixed(resource string, names []string) (rest []string) {
	for _, name := range names {
		if !n.fixed[objectName{resource, name}] {
			rest = append(rest, name)
		}
	}
	return rest
}

// longestPattern returns the longest pattern that name has in common with one of others, or "".
func longestPattern(name string, others []string) string {
	longest := ""
	for _, other := range others {
		if pattern := commonPattern(name, other); len(pattern) > len(longest) {
			longest = pattern
		}
	}
	return longest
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

// matchesPattern reports whether name matches a pattern from commonPattern.
func matchesPattern(name, pattern string) bool { return commonPattern(pattern, name) == pattern }

// maxPrefix is the length to which the API server truncates a generateName.
const maxPrefix = 58

// maskedName returns the name of an object with * for its random parts.
func (n *naming) maskedName(resource string, object *unstructured.Unstructured) string {
	name, prefix := object.GetName(), object.GetGenerateName()
	prefix = prefix[:min(len(prefix), maxPrefix)]

	// The server appends five random characters. Check the length, because the pods of a
	// StatefulSet also have a generateName, but end with their ordinal.
	if prefix != "" && strings.HasPrefix(name, prefix) && len(name) == len(prefix)+5 {
		name = prefix + "*"
	}

	if n.fixed[objectName{resource, name}] {
		return name
	}
	for _, pattern := range n.patterns[resource] {
		if matchesPattern(name, pattern) {
			return pattern
		}
	}
	return name
}

// aliases maps random names, UIDs and IP addresses to placeholders that are the same in every run.
type aliases struct {
	names     *strings.Replacer
	addresses map[string]string
}

// aliases returns the placeholders for the random names, UIDs and addresses of all objects in l.
func (n *naming) aliases(l listing) aliases {
	names, addresses := map[string]string{}, map[string]string{}
	for resource, object := range l.all() {
		masked := n.maskedName(resource, object)
		if masked != object.GetName() {
			names[object.GetName()] = masked
		}
		key := keyOf(resource, object.GetNamespace(), masked)
		names[string(object.GetUID())] = "<UID of " + key + ">"
		addresses[addressOf(resource, object)] = "<address of " + key + ">"
	}

	delete(names, "") // an empty UID would match everywhere
	return aliases{replacerOf(names), addresses}
}

// replacerOf returns a Replacer that replaces each key of names with its value, longest key first.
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

// mentioned finds the resources that must be listed in order to normalize the objects of the
// resources in referrers. Those objects may contain another object's UID, generated name or
// address, which can be replaced with a placeholder only if that object is known. The result may
// contain duplicates.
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
