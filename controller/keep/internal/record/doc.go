// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package record remembers which protected children an owner has had, and decides what may be done
// when one of them is missing. A protected child is a PVC, a generated Secret or a custom resource
// that has the Retain rule, but not Recreate. The package sends no requests.
//
// No single place survives everything that people do, so the record is stored in three:
//
//   - An annotation of the owner survives a restore by Velero, which drops the status.
//   - A condition of the owner survives kubectl replace, and needs no right to patch the owner.
//   - An annotation on each protected child survives the owner's recreation. A custom resource gets
//     none, because it may be an owner with a record of its own.
//
// All three have the format of names.DataAnnotation.
package record
