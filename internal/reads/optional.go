// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package reads

// OptionalLabel marks a list request as optional. No object carries this label, so selecting the
// objects without it doesn't affect the result. The selector is visible to authorization webhooks,
// however, which lets package operatortest avoid reporting the request's permission as missing.
const OptionalLabel = "wherry.dev/optional-read"
