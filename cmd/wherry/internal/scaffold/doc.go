// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package scaffold has the verbs that write a project and add to it: new, add kind, add controller, add webhook and add namespaces.
// Each is one type in one file. Package versions has the other verbs.
//
// The layers below the verbs, from the top:
//
//	change      runs a verb, checks the result, and puts the files back if it is worse than before
//	project     the file PROJECT, the paths of the layout, and how templates become files
//	gosource    edits Go as syntax
//	yamlsource  edits YAML as nodes
//	draft       files in memory, their line endings, and writing them all or not at all
//
// The verbs are tested as users run them, by the scripts in cmd/wherry/testdata. Package templates says how to update examples/operator.
package scaffold
