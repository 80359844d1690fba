// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package envelope reads and writes the envelope in which Kubernetes sends protobuf. It consists of
// a four-byte prefix, followed by a runtime.Unknown with the object's kind and encoded content.
package envelope
