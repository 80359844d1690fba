// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package record

import (
	"slices"
	"strings"
)

// This file handles the copy of the record that each protected PVC and Secret has in an annotation.
// If the owner is deleted and created again, those copies are all that is left: the annotation of a
// retained PVC then tells the new owner that there used to be a password too.

// maxInChild limits the entries in a child's annotation, so that the total size grows linearly with
// the number of children.
const maxInChild = 8

// loadChildAnnotations adds the entries that the owner's children have for the children of this call.
func (r *Record) loadChildAnnotations() {
	for _, c := range r.children {
		if c.state != owned && c.state != terminating && c.state != adoptable {
			continue
		}
		for _, e := range c.annotation {
			if r.tracks(e.childHash) {
				r.load(e)
			}
		}

		// An annotation may have no room for the child's own entry. But if this owner has written it, the
		// owner has evidently had the child.
		if c.state != adoptable && c.isAnnotatedByOwner() && r.tracks(c.hash) {
			r.load(entry{childHash: c.hash, uidHash: c.uidHash, proven: true})
		}
	}
}

// EncodeForChild returns the new annotation for a protected child, whose current one is old.
//
// Passwords get the limited room first, because this annotation may be the only sign of one that is
// lost together with its owner. The call's other children come next, and omitted children last. Within
// each group, the entries of old come first, so that the result does not change with the order of the
// call.
func (r *Record) EncodeForChild(old string) string {
	stored := r.key.read(old)
	var chosen []entry

	for _, e := range stored {
		if slices.Contains(r.passwords, e.childHash) {
			chosen = appendIfRoom(chosen, r.entries[e.childHash])
		}
	}
	for i := 0; i < len(r.passwords) && len(chosen) < maxInChild; i++ {
		chosen = appendIfRoom(chosen, r.entries[r.passwords[i]])
	}

	for _, e := range stored {
		if r.tracks(e.childHash) {
			chosen = appendIfRoom(chosen, r.entries[e.childHash])
		}
	}
	for i := 0; i < len(r.children) && len(chosen) < maxInChild; i++ {
		chosen = appendIfRoom(chosen, r.entries[r.children[i].hash])
	}

	for _, e := range stored {
		if !r.protected[e.childHash] && !r.excluded[e.childHash] {
			chosen = appendIfRoom(chosen, e)
		}
	}

	slices.SortFunc(chosen, func(a, b entry) int { return strings.Compare(a.childHash, b.childHash) })
	return r.key.write(old, chosen)
}

// appendIfRoom appends e to the entries for a child's annotation, unless they are full or include it
// already. It also skips the zero entry, which results from looking up a child that has none.
func appendIfRoom(entries []entry, e entry) []entry {
	if len(entries) == maxInChild || e.childHash == "" || slices.Contains(entries, e) {
		return entries
	}
	return append(entries, e)
}

// RemoveFrom returns the new annotation for an excluded child, whose current one is old.
func (r *Record) RemoveFrom(old string) string { return r.key.write(old, nil) }
