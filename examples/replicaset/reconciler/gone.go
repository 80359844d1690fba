// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package reconciler

import (
	"strings"

	"github.com/wherry-dev/wherry/client"
)

// ignoreGone returns nil if a write failed because its object no longer exists, and err otherwise.
// Checking for NotFound isn't enough, because an admission webhook can deny a write with a NotFound
// error from one of its own reads. Only the message tells the two apart.
func ignoreGone(err error) error {
	if err != nil && strings.Contains(err.Error(), "denied the request") {
		return err
	}
	return client.IgnoreNotFound(err)
}
