// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package record

import (
	"slices"
	"strings"

	"github.com/wherry-dev/wherry/controller/keep/internal/names"
	"github.com/wherry-dev/wherry/controller/keep/internal/ownership"
)

const inheritedSuffix = "?"

// A key identifies the word for one set of one owner.
type key struct{ name, set, uid string }

func keyOf(owner *ownership.Owner, fieldOwner string) key {
	return key{
		name: names.RecordHash(owner.Kind.String() + "/" + owner.Key.Name),
		set:  names.RecordHash(fieldOwner),
		uid:  names.RecordHash(string(owner.Object.GetUID())),
	}
}

func (k key) namePrefix() string { return k.name + "." }
func (k key) setPrefix() string  { return k.namePrefix() + k.set + "." }

// read returns the entries of k's set in text. It ignores whatever it does not understand.
func (k key) read(text string) (entries []entry) {
	for word := range strings.FieldsSeq(text) {
		rest, isOfSet := strings.CutPrefix(word, k.setPrefix())
		if !isOfSet {
			continue
		}

		uid, list, _ := strings.Cut(rest, "=")
		for item := range strings.SplitSeq(list, ",") {
			item, isInherited := strings.CutSuffix(item, inheritedSuffix)
			if child, uidHash, isValid := strings.Cut(item, "."); isValid {
				entries = append(entries, entry{childHash: child, uidHash: uidHash, proven: uid == k.uid && !isInherited})
			}
		}
	}
	return entries
}

// isInOtherSet reports whether text has an entry for a child in another set of k's owner.
func (k key) isInOtherSet(text, child string) bool {
	for word := range strings.FieldsSeq(text) {
		rest, isOfOwner := strings.CutPrefix(word, k.namePrefix())
		set, _, _ := strings.Cut(rest, ".")
		if !isOfOwner || set == k.set {
			continue
		}

		other := key{name: k.name, set: set}
		if slices.ContainsFunc(other.read(word), func(e entry) bool { return e.childHash == child }) {
			return true
		}
	}
	return false
}

// write returns text with the given entries for k's set. It preserves the owner's other sets, and
// drops what was copied from an owner with another name.
func (k key) write(text string, entries []entry) string {
	words := slices.DeleteFunc(strings.Fields(text), func(word string) bool {
		return !strings.HasPrefix(word, k.namePrefix()) || strings.HasPrefix(word, k.setPrefix())
	})

	items := make([]string, len(entries))
	for i, e := range entries {
		items[i] = e.childHash + "." + e.uidHash
		if !e.proven {
			items[i] += inheritedSuffix
		}
	}
	if len(items) > 0 {
		words = append(words, k.setPrefix()+k.uid+"="+strings.Join(items, ","))
	}

	slices.Sort(words)
	return strings.Join(words, " ")
}

// isOfAnotherOwner reports whether a child's annotation was written for an owner with another name.
func (k key) isOfAnotherOwner(annotation string) bool {
	return annotation != "" && !strings.HasPrefix(annotation, k.namePrefix())
}
