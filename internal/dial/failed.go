// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package dial

import (
	"errors"
	"net"
)

// Failed reports whether err comes from opening a connection, in which case that attempt has sent
// nothing.
func Failed(err error) bool {
	netErr, ok := errors.AsType[*net.OpError](err)
	return ok && netErr.Op == "dial"
}
