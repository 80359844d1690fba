// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package komega

import (
	"reflect"
	"slices"
	"strings"
)

// path is the path of a value in an object, with the names of Go fields and with those of JSON. Indexes and map keys are separate
// steps.
type path struct{ fields, json []string }

// field returns the path of a field. Fields that JSON inlines are only in the Go path.
func (p path) field(f reflect.StructField) path {
	name, _, _ := strings.Cut(f.Tag.Get("json"), ",")
	next := path{append(slices.Clip(p.fields), f.Name), p.json}
	switch {
	case name == "" && f.Anonymous:
	case name == "" || name == "-":
		next.json = append(slices.Clip(p.json), f.Name)
	default:
		next.json = append(slices.Clip(p.json), name)
	}
	return next
}

// key returns the path of an element of a map or list.
func (p path) key(k string) path {
	return path{append(slices.Clip(p.fields), k), append(slices.Clip(p.json), k)}
}

// within reports whether the path is one of those in list, or below one.
func (p path) within(list [][]string) bool {
	return slices.ContainsFunc(list, func(q []string) bool { return begins(p.fields, q) || begins(p.json, q) })
}

// above reports whether one of those in list is below the path.
func (p path) above(list [][]string) bool {
	return slices.ContainsFunc(list, func(q []string) bool { return begins(q, p.fields) || begins(q, p.json) })
}

func begins(steps, with []string) bool {
	return len(steps) >= len(with) && slices.Equal(steps[:len(with)], with)
}

// special are the characters that require brackets around a map key.
const special = `.[]/\`

// String returns the path in the form of IgnorePaths and MatchPaths.
func (p path) String() string {
	var b strings.Builder
	for _, s := range p.json {
		switch {
		case strings.ContainsAny(s, special) || s != "" && strings.Trim(s, "0123456789") == "":
			b.WriteString("[" + s + "]")
		case b.Len() > 0:
			b.WriteString("." + s)
		default:
			b.WriteString(s)
		}
	}
	if b.Len() == 0 {
		return "the object"
	}
	return b.String()
}

// parse reads a path. The text in brackets is one step.
func parse(text string) []string {
	var steps []string
	for text != "" {
		if text[0] == '.' {
			text = text[1:]
			continue
		}
		if text[0] == '[' {
			if end := strings.IndexByte(text, ']'); end > 0 {
				steps = append(steps, text[1:end])
				text = text[end+1:]
				continue
			}
		}
		end := strings.IndexAny(text[1:], ".[") + 1
		if end == 0 {
			end = len(text)
		}
		steps = append(steps, text[:end])
		text = text[end:]
	}
	if len(steps) == 0 {
		return []string{""} // without steps, it would match every field
	}
	return steps
}
