// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package nodes

import (
	"sync"

	core "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/resourceversion"
)

// nodeHistory remembers the previous version of each node, so that the simulated kubelet can update
// a node's allocatable resources when the user edits its capacity.
//
// The current version alone isn't enough. If allocatable is below capacity, the user may have
// raised the capacity, in which case allocatable should rise too. But they may also have lowered
// allocatable to reserve resources, in which case it must be left alone.
type nodeHistory struct {
	mu   sync.Mutex
	last map[string]*core.Node // by name
}

// follow makes n's allocatable resources track its capacity. If a quantity equaled the capacity in
// the previous version and the user hasn't edited it since, follow deletes it from n. Register then
// fills it in again from the current capacity.
//
// It returns false if n is older than the remembered version, in which case the caller must discard
// n.
func (h *nodeHistory) follow(n *core.Node) bool {
	h.mu.Lock()
	defer h.mu.Unlock()

	last := h.last[n.Name]
	if last == nil || last.UID != n.UID {
		return true
	}

	for name, quantity := range last.Status.Allocatable {
		if quantity.Equal(last.Status.Capacity[name]) && quantity.Equal(n.Status.Allocatable[name]) {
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
