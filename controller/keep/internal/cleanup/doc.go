// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package cleanup implements keep.Finalizer, keep.FinalizerUsing and keep.ReleaseAbandoned. Start
// with [Finalizer] and [Using].
//
// A user is an object whose cleanup depends on another object, the used object. The comments take a
// Database that needs a Secret as their example. Three finalizers are involved:
//
//   - The cleanup finalizer is on the Database. The program chooses its name.
//   - A used-by finalizer is on the Secret, and names one Database.
//   - The shared finalizer is on the Secret too, and stands for all Databases after the first few.
//
// The decisions are in decide.go, which sends no requests, and memory.go lists what the process
// remembers between reconciles.
package cleanup
