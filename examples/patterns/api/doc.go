// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package api defines the kinds that the patterns use. Their CRDs are in crds.yaml.
//
// +groupName=patterns.example.com
// +versionName=v1
// +kubebuilder:object:generate=true
package api
