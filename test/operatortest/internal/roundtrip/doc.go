// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package roundtrip helps to test conversions between API versions. It fills in every field of an
// object's schema, and finds the fields that were lost in converting the object to another version
// and back.
package roundtrip
