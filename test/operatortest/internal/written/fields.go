// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package written

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
)

// Key identifies an object by its name.
type Key struct {
	schema.GroupVersionKind
	types.NamespacedName
}

func (k Key) String() string {
	return k.Kind + " " + strings.TrimPrefix(k.NamespacedName.String(), "/")
}

// A Field is a place in an object. Without a Path, it stands for the object's creation.
type Field struct {
	Key
	Path string // such as ".spec.ports[0].name"
}

func (f Field) String() string {
	if f.Path == "" {
		return f.Key.String() + ": created anew"
	}
	return f.Key.String() + ": " + f.Path[1:]
}

var listIndex = regexp.MustCompile(`\[\d+\]`)

// Exception returns the text by which a test excludes f, such as "Service.spec.ports.name".
func (f Field) Exception() string { return f.Kind + listIndex.ReplaceAllString(f.Path, "") }

// IsWithin reports whether exception names f, or something that contains f.
func (f Field) IsWithin(exception string) bool {
	return strings.HasPrefix(f.Exception()+".", exception+".")
}

// values maps the paths of an object's fields to their values, and the empty path to its UID. The
// values may be secret, so they never leave this package.
type values map[string]string

// ignoredPaths are the status, and fields that change only because others have changed.
var ignoredPaths = []string{
	".status",
	".metadata.managedFields",
	".metadata.resourceVersion",
	".metadata.generation",
	".metadata.annotations.wherry.dev/applied",
	".metadata.annotations.deployment.kubernetes.io/revision",
	".metadata.annotations.deprecated.daemonset.template.generation",
}

func valuesOf(obj *unstructured.Unstructured) values {
	v := values{"": string(obj.GetUID())}
	v.add("", obj.Object)
	return v
}

func (v values) add(path string, value any) {
	// An operator that keeps its webhooks' certificate in memory rightly injects a new CA.
	if slices.Contains(ignoredPaths, path) || strings.HasSuffix(path, ".clientConfig.caBundle") {
		return
	}

	switch value := value.(type) {
	case nil:
	case map[string]any:
		for name, part := range value {
			v.add(path+"."+name, part)
		}
	case []any:
		for i, part := range value {
			v.add(fmt.Sprintf("%s[%d]", path, i), part)
		}
	default:
		v[path] = fmt.Sprintf("%#v", value)
	}
}

// changedSince returns the paths that differ. For another object, that is only the empty path.
func (v values) changedSince(old values) []string {
	if v[""] != old[""] {
		return []string{""}
	}

	paths := maps.Clone(v)
	maps.Copy(paths, old)
	maps.DeleteFunc(paths, func(path, _ string) bool { return v[path] == old[path] })
	return slices.Collect(maps.Keys(paths))
}

// Describe returns an indented line for each of the first few fields.
func Describe(fields []Field) string {
	const limit = 4
	var lines []string
	for _, field := range fields {
		lines = append(lines, field.String())
	}

	slices.Sort(lines)
	if len(lines) > limit {
		lines = append(lines[:limit-1], fmt.Sprintf("and %d more", len(lines)-limit+1))
	}
	return "\t" + strings.Join(lines, "\n\t")
}
