// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package api has the kinds of the patterns. Their CustomResourceDefinitions are in crds.yaml.
//
// +groupName=patterns.example.com
// +versionName=v1
// +kubebuilder:object:generate=true
package api
