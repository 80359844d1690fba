// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package convert converts objects to and from unstructured content, including objects whose Go
// types have unexported fields.
//
// runtime.DefaultUnstructuredConverter and structured-merge-diff visit unexported fields, such as
// the state of a protobuf message, and fail or panic there. So only Kubernetes' own types are left
// to them. Other types go through JSON, as they do in a request.
package convert
