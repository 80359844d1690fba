// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package scaffold implements the commands (verbs) that create a project and add to it: new, add
// kind, add controller, add webhook and add namespaces. Each verb is a type of its own. Package
// versions implements the other verbs.
//
// The verbs are built on these packages, from the highest layer to the lowest:
//
//	change      runs a verb, checks the result, and restores the files if something broke
//	project     knows the PROJECT file and the directory layout, and renders templates
//	inspect     finds the lines that the user has to change, such as an old Go in a Dockerfile
//	gosource    edits Go code through its syntax tree
//	yamlsource  edits YAML through its parsed nodes
//	draft       holds changes in memory, keeps line endings, and writes all files or none
//
// The scripts in cmd/wherry/testdata test the verbs as users run them. Package templates explains
// how to update examples/operator.
package scaffold
