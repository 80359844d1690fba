// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package api has the kind Database. Its CustomResourceDefinition is crd.yaml.
//
// +groupName=hosted.example.com
// +versionName=v1
// +kubebuilder:object:generate=true
package api
