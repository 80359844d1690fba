// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package finalizers

import (
	"context"
	"maps"
	"sync"

	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/utils/lru"
)

// A Share identifies a shared finalizer on one used object, whether or not the object has it.
type Share struct {
	Kind            schema.GroupKind
	Namespace, Name string
	UID             types.UID
	Finalizer       string
}

// A Claim says which object a user holds in one namespace.
type Claim struct {
	Share   Share // its Name is empty if the user holds nothing
	Shared  bool  // the user relies on the shared finalizer, instead of having its own
	Settled bool  // the user has released all other objects in the namespace
}

// Claims remembers which object each user holds, and counts the users of each shared finalizer. It
// is safe for concurrent use.
type Claims struct {
	mu      sync.Mutex
	byHold  *lru.Cache // maps Hold to claimsByNamespace
	sharers map[Share]int
	locks   map[Share]chan struct{} // each channel is closed when its lock is released
}

type claimsByNamespace map[string]Claim

func newClaims() *Claims {
	c := &Claims{sharers: map[Share]int{}, locks: map[Share]chan struct{}{}}
	c.byHold = lru.NewWithEvictionFunc(maxHolds, func(_ lru.Key, value any) {
		for claim := range maps.Values(value.(claimsByNamespace)) {
			c.count(claim, -1)
		}
	})
	return c
}

// count adds change to the number of users of the claim's share. The caller must hold mu.
func (c *Claims) count(claim Claim, change int) {
	if !claim.Shared {
		return
	}
	c.sharers[claim.Share] += change
	if c.sharers[claim.Share] == 0 {
		delete(c.sharers, claim.Share)
	}
}

// of returns the claims of h, or nil. The caller must hold mu.
func (c *Claims) of(h Hold) claimsByNamespace {
	value, _ := c.byHold.Get(h)
	claims, _ := value.(claimsByNamespace)
	return claims
}

// Get returns the user's claim in a namespace. isKnown is false if none has been set.
func (c *Claims) Get(h Hold, namespace string) (claim Claim, isKnown bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	claim, isKnown = c.of(h)[namespace]
	return claim, isKnown
}

// Set replaces the user's claim in a namespace.
func (c *Claims) Set(h Hold, namespace string, claim Claim) {
	c.mu.Lock()
	defer c.mu.Unlock()

	claims := c.of(h)
	if claims == nil {
		claims = claimsByNamespace{}
		c.byHold.Add(h, claims)
	}
	c.count(claims[namespace], -1)
	c.count(claim, +1)
	claims[namespace] = claim
}

// Forget removes the user's claims in all namespaces.
func (c *Claims) Forget(h Hold) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.byHold.Remove(h)
}

// Sharing reports whether the user relies on share.
func (c *Claims) Sharing(h Hold, share Share) Use {
	claim, isKnown := c.Get(h, share.Namespace)
	switch {
	case !isKnown:
		return Unknown
	case claim.Shared && claim.Share == share:
		return UsesThis
	}
	return UsesOther
}

// HasSharers reports whether any user is known to rely on share.
func (c *Claims) HasSharers(share Share) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.sharers[share] > 0
}

// Lock waits until nobody else is joining or releasing share. It fails only if ctx ends first.
func (c *Claims) Lock(ctx context.Context, share Share) (unlock func(), err error) {
	for {
		released, isMine := c.tryLock(share)
		if isMine {
			return func() {
				c.mu.Lock()
				defer c.mu.Unlock()
				delete(c.locks, share)
				close(released)
			}, nil
		}

		select {
		case <-released:
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}

func (c *Claims) tryLock(share Share) (released chan struct{}, isMine bool) {
	c.mu.Lock()
	defer c.mu.Unlock()

	if released, isTaken := c.locks[share]; isTaken {
		return released, false
	}
	c.locks[share] = make(chan struct{})
	return c.locks[share], true
}
