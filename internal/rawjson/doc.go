// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package rawjson splits valid JSON into its parts, which is several times faster than decoding it.
package rawjson
