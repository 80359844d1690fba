// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package yamlstream decodes a stream of YAML documents, such as the output of make render.
package yamlstream
