// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package watchhttp adapts an HTTP client for watches, which must stay open beyond the client's
// timeout.
package watchhttp
