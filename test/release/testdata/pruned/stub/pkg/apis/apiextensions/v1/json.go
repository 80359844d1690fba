// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package v1 stands in for the package that has this path in Kubernetes 1.38.
package v1

// JSON is any value.
type JSON struct {
	Raw []byte `json:"-"`
}

func (j JSON) MarshalJSON() ([]byte, error) { return j.Raw, nil }

func (j *JSON) UnmarshalJSON(text []byte) error {
	j.Raw = append([]byte(nil), text...)
	return nil
}

func (j *JSON) DeepCopyInto(out *JSON) { out.Raw = append([]byte(nil), j.Raw...) }

func (j *JSON) DeepCopy() *JSON { return &JSON{Raw: append([]byte(nil), j.Raw...)} }
