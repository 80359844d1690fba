// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package filters restricts access to the metrics server. It asks the API
// server who the caller is and whether the caller has access, like Kubernetes'
// own components do.
//
// Callers identify themselves with a bearer token, so set SecureServing in the
// server's options too. Without it, their tokens travel in clear text, and
// anyone who can read the traffic can use them.
package filters
