// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package extension

import metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

// A Conflict is the error that a client.WriteObserver gets if the server has refused a write because
// the object already exists, or has changed since the caller read it. It lets a cache find out whether
// it is behind the server. The caller of the write gets the plain error.
type Conflict struct {
	Err error

	// Refused is the caller's object. It must not be changed, nor be used after the observer has returned.
	Refused metav1.Object
}

func (c *Conflict) Error() string { return c.Err.Error() }
func (c *Conflict) Unwrap() error { return c.Err }
