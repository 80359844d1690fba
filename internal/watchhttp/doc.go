// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package watchhttp adapts an HTTP client to watches, which must outlast its time limit.
package watchhttp
