// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package reads

// OptionalLabel marks a list request that the operator can do without. Package operatortest reports
// the permissions that an operator lacks, and should not report the one for this request.
//
// To mark a request, select the objects that don't have this label. No object has it, so the result
// is the same, but the selector is visible to authorization webhooks and hence to operatortest.
const OptionalLabel = "wherry.dev/optional-read"
