// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package reconciler

import (
	"strings"

	"github.com/wherry-dev/wherry/client"
)

// ignoreGone returns nil if a write has failed because its object no longer exists, and otherwise
// err. NotFound alone does not prove that: an admission webhook can deny a write with the NotFound
// of its own read, and only the message tells the two apart.
func ignoreGone(err error) error {
	if err != nil && strings.Contains(err.Error(), "denied the request") {
		return err
	}
	return client.IgnoreNotFound(err)
}
