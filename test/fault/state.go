// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package fault

import (
	"cmp"
	"encoding/base64"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/wherry-dev/wherry/test/internal/jsontree"
)

// A state is a snapshot of the cluster's objects in a form that can be compared between runs. Each
// object is flattened into its fields, and values that differ between correct runs, such as times
// and UIDs, are normalized to placeholders.
//
// The keys look like "pods default/web". Objects with generated names can share a key, such as
// "pods default/web-*".
type state map[string][]fields

// fields are the values of an object by path, such as ".spec.ports[http].port".
type fields map[string]value

// A value is the content of a scalar field, in both raw and normalized form.
type value struct {
	raw   string
	plain string // with times, UIDs, generated names and addresses replaced
}

// A place identifies a field by its object's key and its path. If field is empty, it stands for the
// whole object.
type place struct{ object, field string }

func (p place) String() string { return strings.TrimSuffix(p.object+": "+p.field, ": ") }

func (p place) resource() string {
	resource, _, _ := strings.Cut(p.object, " ")
	return resource
}

func (p place) inStatus() bool { return strings.HasPrefix(p.field, ".status.") }

// at returns the value of the field at p. The value is empty unless exactly one object has p's key.
func (s state) at(p place) value {
	if len(s[p.object]) != 1 {
		return value{}
	}
	return s[p.object][0][p.field]
}

// state converts the objects of the given resources in l to a state. The other objects in l are
// used only to recognize references to their names, UIDs and addresses.
func (n *naming) state(l listing, resources []string) state {
	s, aliases := state{}, n.aliases(l)
	for resource, object := range l.only(resources).all() {
		f := flattener{aliases, resource, strconv.FormatInt(object.GetGeneration(), 10)}
		key := aliases.replace(keyOf(resource, object.GetNamespace(), object.GetName()))
		s[key] = append(s[key], jsontree.Flatten(object.Object, f.members, bookkeeping.MatchString, f.valueOf))
	}
	return s
}

const (
	uidField                     = ".metadata.uid"
	someTime                     = "<time>"
	newGeneration, oldGeneration = "<the current generation>", "<an old generation>"
)

var (
	// bookkeeping matches the fields that a state leaves out, because they only show when and how many
	// times an object was written, or repeat what its key says.
	bookkeeping = regexp.MustCompile(`^\.(apiVersion|kind|metadata\.(creationTimestamp|generation|managedFields|name|resourceVersion|` +
		`annotations\.(deployment\.kubernetes\.io/revision|deprecated\.daemonset\.template\.generation)))$`)

	// assigned matches the fields that the cluster reassigns when an object is recreated.
	assigned = regexp.MustCompile(`^(pods\.(spec\.nodeName|status\.(hostIP|podIP|.*containerID))|services\.status\.loadBalancer|` +
		`persistentvolumeclaims\..*/selected-node)`)

	// tokenVolume matches the random name of a pod's service account token volume.
	tokenVolume = regexp.MustCompile(`kube-api-access-\w{5}`)

	// timePattern matches a time of day, with an optional RFC 3339 or RFC 1123 date, zone and
	// monotonic clock reading. It also matches compact timestamps such as 20240131T120000Z.
	timePattern = regexp.MustCompile(`(\d{4}-\d\d-\d\d[T ]|\w{3}, \d\d \w{3} \d{4} |\b)\d\d:\d\d:\d\d(\.\d+)?(Z| ?[+-]\d\d:?\d\d)?( \w+ m=\+[\d.]+)?|` +
		`\b20\d\d[01]\d[0-3]\d[T-]?[0-2]\d[0-5]\d[0-5]\dZ?\b`)

	// unixPattern matches a Unix time in seconds, milliseconds, microseconds or nanoseconds.
	unixPattern = regexp.MustCompile(`\b\d{10}(\d{3}){0,3}\b`)

	// spanPattern matches a formatted time.Duration.
	spanPattern = regexp.MustCompile(`\b(\d+h)?(\d+m)?\d+(\.\d+)?[nµm]?s\b`)

	uidPattern = regexp.MustCompile(`[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}`)
)

// nearby is how close to the present a number must be to count as a Unix time. It is long enough to
// cover the expiry of a one-year certificate.
const nearby = 400 * 24 * time.Hour

// A flattener determines the paths and the values with which one object is flattened.
type flattener struct {
	aliases              aliases
	resource, generation string
}

// members is the [jsontree.Layout] of a state. It normalizes keys, which can contain names and UIDs.
func (f flattener) members(path string, content any) (members []jsontree.Member) {
	switch content := content.(type) {
	case map[string]any:
		seen := map[string]int{}
		for _, key := range slices.Sorted(maps.Keys(content)) {
			members = append(members, jsontree.Member{Step: "." + numbered(seen, f.plain("", key)), Value: content[key]})
		}
	case []any:
		members = f.items(path, content)
	}
	return members
}

// valueOf converts the scalar at path. It decodes base64 fields, so that their content can be
// matched with other values.
func (f flattener) valueOf(path string, scalar any) value {
	raw := fmt.Sprint(scalar)
	isSecretData := f.resource == "secrets" && strings.HasPrefix(path, ".data.")
	if isSecretData || strings.HasPrefix(path, ".binaryData.") || strings.HasSuffix(path, ".caBundle") {
		if decoded, err := base64.StdEncoding.DecodeString(raw); err == nil {
			raw = string(decoded)
		}
	}
	return value{raw, f.plain(path, raw)}
}

// numbered makes key unique by appending " (2)", " (3)" and so on if it has been seen before.
func numbered(seen map[string]int, key string) string {
	seen[key]++
	if seen[key] > 1 {
		return fmt.Sprintf("%s (%d)", key, seen[key])
	}
	return key
}

// items returns the members of a list. In most lists the order only reflects what was written first,
// so items are sorted and, where possible, addressed by key instead of index. The few lists whose
// order matters are not sorted.
func (f flattener) items(path string, items []any) (members []jsontree.Member) {
	ordered := slices.Contains([]string{"args", "command", "initContainers"}, path[strings.LastIndex(path, ".")+1:])
	if !ordered {
		items = slices.Clone(items)
		slices.SortStableFunc(items, func(a, b any) int { return cmp.Compare(f.itemKey(a), f.itemKey(b)) })
	}

	seen := map[string]int{}
	for i, item := range items {
		key := f.itemKey(item)
		if _, isMap := item.(map[string]any); ordered || !isMap || key == "" {
			key = strconv.Itoa(i)
		}
		members = append(members, jsontree.Member{Step: "[" + numbered(seen, key) + "]", Value: item})
	}
	return members
}

// itemKey returns the key by which a list item is sorted and addressed, such as a container's name.
// It returns "" if the item has no identifying field.
func (f flattener) itemKey(item any) string {
	object, isMap := item.(map[string]any)
	if !isMap {
		return f.plain("", fmt.Sprint(item))
	}

	// Use the first identifying field, qualified by kind and namespace if the item has them.
	var parts []string
	for _, key := range []string{"kind", "namespace", "name", "type", "key", "port", "containerPort", "host", "ip"} {
		if v, ok := object[key]; ok {
			parts = append(parts, fmt.Sprint(v))
			if key != "kind" && key != "namespace" {
				break
			}
		}
	}
	return f.plain("", strings.Join(parts, "/"))
}

// plain normalizes text, the value at path, by substituting placeholders for whatever differs
// between two correct runs.
func (f flattener) plain(path, text string) string {
	switch {
	case strings.HasSuffix(path, ".observedGeneration") && text == f.generation:
		return newGeneration
	case strings.HasSuffix(path, ".observedGeneration"):
		return oldGeneration
	case assigned.MatchString(f.resource + path):
		return "<chosen by the cluster>"
	}

	text = tokenVolume.ReplaceAllString(f.aliases.replace(text), "kube-api-access-*")
	if !strings.ContainsAny(text, "0123456789") {
		return text // it cannot contain a time or a duration
	}

	if strings.HasPrefix(path, ".status.") {
		text = spanPattern.ReplaceAllString(text, "<duration>")
	}
	return unixPattern.ReplaceAllStringFunc(timePattern.ReplaceAllString(text, someTime), func(number string) string {
		if seconds, err := strconv.ParseInt(number[:10], 10, 64); err == nil && time.Since(time.Unix(seconds, 0)).Abs() < nearby {
			return someTime
		}
		return number
	})
}
