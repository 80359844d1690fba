// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package reads

// OptionalLabel is a label that no object has. A list request that selects the objects without it
// thereby says that its sender can do without the answer. An authorization webhook sees the
// selector, so package operatortest does not report the permission for that request as missing.
const OptionalLabel = "wherry.dev/optional-read"
