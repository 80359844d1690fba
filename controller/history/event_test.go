// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package history

import (
	"testing"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/priorityqueue"
)

// Only a channel may send an incomplete object. In an informer's event it is a bug, which must
// reach the controller's log.
func TestPanicOfACachedObjectIsNotHidden(t *testing.T) {
	incomplete := &struct{ client.Object }{}
	defer func() {
		if recover() == nil {
			t.Error("Change returned, want the panic of the object")
		}
	}()

	NewEvent(priorityqueue.Created, nil, incomplete).Change()
}
