// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package status implements keep.Status, keep.SaveStatus and keep.WithPodReason. It sends the requests,
// and leaves the decisions to the packages outcome and conditions. Start with [Run].
package status
