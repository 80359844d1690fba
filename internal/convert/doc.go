// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package convert converts objects to and from unstructured content, including objects whose Go
// types have unexported fields.
//
// runtime.DefaultUnstructuredConverter and structured-merge-diff fail or panic on unexported
// fields, such as the state of a protobuf message, so they are used only for Kubernetes' own types.
// All other types go through JSON, as they would in a request.
package convert
