// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package markers demonstrates the markers in docs/api-types.md. go generate writes their CRD.
//
// +groupName=web.example.com
// +versionName=v1
package markers
