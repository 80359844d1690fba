// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package dockerfile finds the edits to a project's Dockerfile that make image would not reproduce.
// That target builds the same image as the unedited Dockerfile, but never reads it.
package dockerfile
