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
//
// # What the values do not change
//
// The chart substitutes the release's namespace only in fields that are known to hold one, so an
// argument, a variable or a ConfigMap can name the wrong namespace. Use the operator's
// POD_NAMESPACE environment variable there instead of a fixed name. In a values file, quote a
// namespace such as "007", or it loses its leading zeros.
//
// The values below manager.image affect only containers in the operator's pod that use its image.
// For other workloads, use make chart IMG=... or global.imageRegistry.
//
// Unlike other workloads that use the operator's account, a Job or Pod ignores serviceAccount.name,
// because Kubernetes forbids the change. It gets the new name only if it has the helm.sh/hook
// annotation.
package chart
