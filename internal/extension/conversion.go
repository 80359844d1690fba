// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package extension

import "k8s.io/apimachinery/pkg/runtime/schema"

// ConversionHandler is implemented by the HTTP handler of the conversion webhook.
type ConversionHandler interface {
	// ConvertedKinds returns the kinds that the handler can convert, in no particular order.
	ConvertedKinds() []schema.GroupKind
}
