// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package envelope reads and writes the envelope in which Kubernetes sends protobuf: a prefix of four bytes, and then a
// runtime.Unknown with the object's kind and its encoded content.
package envelope
