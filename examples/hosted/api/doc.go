// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package api defines the Database kind. Its CustomResourceDefinition is in crd.yaml.
//
// +groupName=hosted.example.com
// +versionName=v1
// +kubebuilder:object:generate=true
package api
