// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package external decides what keep.External does, from its condition and the result of a lookup. It sends no request.
package external
