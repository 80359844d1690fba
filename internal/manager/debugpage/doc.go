// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package debugpage implements the debug page, which the public package manager/debugpage describes.
//
// Each controller reports its state as a [Controller] (controller.go). For each request, the page
// merges those reports (overview.go), lays them out as headings and tables (view.go), and renders
// the result as text (document.go) or as HTML (html.go).
package debugpage
