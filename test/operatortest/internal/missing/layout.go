// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package missing

import "cmp"

// A Layout determines which files and make targets the advice for a project refers to. The zero
// value is the layout that wherry new generates.
type Layout struct {
	// IsMigrated is true if the project does not come from wherry new, and so probably has
	// kubebuilder's Makefile.
	IsMigrated bool
	// Main is the slash-separated path of the file with func main, relative to the project.
	Main string
}

// MainFile returns the file with the operator's func main.
func (l Layout) MainFile() string { return cmp.Or(l.Main, "cmd/main.go") }

// Generate returns the command that generates the project's CRDs and roles from its markers.
func (l Layout) Generate() string {
	if l.IsMigrated {
		return "make manifests" // kubebuilder's make generate writes only Go code
	}
	return "make generate"
}

// heading returns the text that a List prints above the entries of a section.
func (l Layout) heading(s section) string {
	if !l.IsMigrated {
		return headings[s]
	}

	switch s {
	case imports:
		return "Add to the imports of " + l.MainFile() + ", or of the file that fills the scheme:"
	case registrations:
		return "Add to the scheme in " + l.MainFile() + ", or in the file that fills it:"
	case testRegistrations:
		return "The scheme of a test is missing API groups. Add them to the scheme that the test passes to Start:"
	case markers:
		return "The operator's role is missing permissions. Add these markers to your controllers, and run make manifests:"
	case notGenerated:
		return "These permissions have a marker, but are missing from config/rbac/role.yaml. Run make manifests.\n" +
			"If that changes nothing, put an empty line between the markers and the declaration below them:"
	case notGranted:
		return "config/rbac/role.yaml has these permissions, but the manifests do not grant them to the operator.\n" +
			"Check the roles and bindings in config/default, or those that make render prints:"
	case statusNote:
		return "Update and Patch do not write the status, even with that permission. " +
			"If the call is meant to write it, call Status().Update or Status().Patch instead."
	}
	return headings[s]
}

// SchemeFieldAdvice returns advice for a kubebuilder-style reconciler whose Scheme field is unset.
// A nil scheme means the default scheme, which lacks the project's types.
func (l Layout) SchemeFieldAdvice() string {
	return "If the reconciler has a Scheme field, set it in " + l.MainFile() + ": Scheme: mgr.GetScheme()"
}
