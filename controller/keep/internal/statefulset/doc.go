// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package statefulset relates a StatefulSet to its pods and PVCs, and decides whether it can be
// replaced and which PVCs must then be resized. It has its own types for the few fields that it
// reads, because a program's scheme may lack the apps API. It sends no requests.
package statefulset
