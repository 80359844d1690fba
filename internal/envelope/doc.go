// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package envelope reads and writes the Kubernetes protobuf envelope: a four-byte prefix, followed
// by a runtime.Unknown that holds the object's kind and encoded content.
package envelope
