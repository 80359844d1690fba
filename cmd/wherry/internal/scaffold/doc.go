// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package scaffold writes a project in kubebuilder's layout, and adds to it.
//
// A change is made in memory first, so that bad input writes nothing. Then it is written, and the project's make generate runs. If
// that fails, the files are put back.
//
// kubebuilder's library reads and writes PROJECT and inserts code at markers, so both tools can work on one project. Its plugins are
// not used: their templates are internal, they require cert-manager, and they edit the current folder directly.
//
// Each file in templates is a text/template of a txtar archive. An entry "PATH" is a new file; "PATH @NAME" is inserted before the
// marker +kubebuilder:scaffold:NAME, unless it is there already. examples/operator is what they give: after a change, run
//
//	go test ./internal/scaffold -run TestExample -update
package scaffold
