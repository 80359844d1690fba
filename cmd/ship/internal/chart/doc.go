// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package chart generates a Helm chart from a project's installer, dist/install.yaml, and warns if
// either is too large to install.
//
// The chart stores the installer's objects as data files, so Helm never evaluates their text as a
// template. The templates, in files/templates, are the same for every project. They load the
// objects, apply the chart's values to them, and print them.
//
// To add a value, describe it in settings.go, and apply it in a template, such as _deployment.tpl
// for a field of the pod. Test it in values_test.go, as TestManagerValues does.
package chart
