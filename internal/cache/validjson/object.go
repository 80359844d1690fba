// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package validjson

import (
	"slices"

	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
)

// Object is an API object in JSON whose syntax a decoder has checked, such as an item of a list. It
// is a runtime.Object only so that packed.Of accepts it.
type Object []byte

// GetObjectKind returns an empty kind.
func (Object) GetObjectKind() schema.ObjectKind { return schema.EmptyObjectKind }

// DeepCopyObject returns a copy of the text.
func (o Object) DeepCopyObject() runtime.Object { return slices.Clone(o) }
