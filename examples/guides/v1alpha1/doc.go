// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package v1alpha1 defines the Site kind that the guides use. Its CRD is in sites.yaml.
package v1alpha1
