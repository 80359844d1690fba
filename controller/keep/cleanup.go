// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep

import (
	"sync"
	"time"

	"github.com/wherry-dev/wherry/client"
)

// cleanUpPoll is the default time after which a clean-up that waits is called again. What it waits for may send no event.
const cleanUpPoll = 10 * time.Second

// cleanUps has the objectID of each object whose clean-up is running. A clean-up gets no context that could say so.
var cleanUps sync.Map

// runCleanUp calls the clean-up of obj, during which obj may get new children.
func runCleanUp(obj client.Object, cleanUp func() error) error {
	id := idOf(obj)
	cleanUps.Store(id, true)
	defer cleanUps.Delete(id)
	return cleanUp()
}

func isCleaningUp(obj client.Object) bool {
	_, running := cleanUps.Load(idOf(obj))
	return running
}
