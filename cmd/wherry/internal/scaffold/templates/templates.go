// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package templates holds the files that the command writes.
//
// Each .txtar file is a text/template of a txtar archive, and gets a project.Values. Its entries are:
//
//	PATH                           a new file
//	cmd/main.go @NAME              code for the marker +kubebuilder:scaffold:NAME, as gosource.Snippet describes it
//	cmd/main.go @imports           a package that such code uses
//	DIR/kustomization.yaml @NAME   items: a path goes into resources, a mapping into patches; no marker is needed
//
// Nothing is inserted twice. examples/operator is what the templates give: after a change, run this in cmd/wherry:
//
//	go test ./internal/scaffold -run TestExample -update
package templates

import "embed"

// Files has the templates.
//
//go:embed *.txtar *.txt
var Files embed.FS
