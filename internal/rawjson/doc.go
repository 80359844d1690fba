// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package rawjson takes valid JSON apart without decoding it, which is several times quicker.
package rawjson
