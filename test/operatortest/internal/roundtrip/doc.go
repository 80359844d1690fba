// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package roundtrip implements CheckConversion of package operatortest. It finds data that is lost
// in a round trip, in which an object is converted to another API version and back.
//
// [Fill] sets every field of a sample object, so that a forgotten field shows up as a difference.
// [Check.Run] makes the round trip and reports those differences. [ChangedZeros] looks for a
// subtler loss, where Go omits a false or 0 and the API server then fills in a default.
package roundtrip
