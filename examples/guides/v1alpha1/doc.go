// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package v1alpha1 has the kind Site of the guides. Its CRD is in sites.yaml.
package v1alpha1
