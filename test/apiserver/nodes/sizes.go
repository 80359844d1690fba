// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package nodes

import (
	"sync"

	core "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/resourceversion"
)

// nodeHistory keeps the last version of each node. One version cannot tell whether a user has raised the capacity or reserved a
// part of it.
type nodeHistory struct {
	mu   sync.Mutex
	last map[string]*core.Node
}

// follow removes allocatable sizes that were the whole capacity and that nobody has changed, so that Register sets them again. It
// returns false for an outdated node.
func (h *nodeHistory) follow(n *core.Node) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	last := h.last[n.Name]
	if last == nil || last.UID != n.UID {
		return true
	}
	for name, size := range last.Status.Allocatable {
		if size.Equal(last.Status.Capacity[name]) && size.Equal(n.Status.Allocatable[name]) {
			delete(n.Status.Allocatable, name)
		}
	}
	order, err := resourceversion.CompareResourceVersion(n.ResourceVersion, last.ResourceVersion)
	return err != nil || order >= 0
}

func (h *nodeHistory) remember(n *core.Node) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.last[n.Name] = n
}

func (h *nodeHistory) forget(name string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	delete(h.last, name)
}
