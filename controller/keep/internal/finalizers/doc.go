// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package finalizers has the annotations that say which finalizers of an object belong together and what they use, and the decisions
// that follow. It sends no request.
package finalizers
