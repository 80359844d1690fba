// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache

import (
	"cmp"
	"fmt"
	"sort"
	"strings"
	"time"
)

// KindContents describes what a cache holds of one kind in one form.
type KindContents struct {
	Kind      string    `json:"kind"` // such as "Deployment.apps"
	Form      string    `json:"form"`
	Synced    bool      `json:"synced"` // all objects have been listed once
	Objects   int       `json:"objects"`
	Bytes     int       `json:"bytes"` // estimated from a sample
	LastEvent time.Time `json:"lastEvent,omitzero"`
	Error     string    `json:"error,omitempty"` // why the objects are not up to date

	SkippedWrites uint64 `json:"skippedWrites,omitempty"` // see client.CacheOptions.SkipUnchangedWrites
	Unreadable    string `json:"unreadable,omitempty"`    // the first objects that cannot be read, and why; one on each line
}

// Contents describes what the cache holds, sorted by kind.
func (c *informerCache) Contents() []KindContents {
	var all []KindContents
	for _, k := range c.allKinds() {
		all = append(all, k.contents())
	}
	sort.Slice(all, func(i, j int) bool {
		return cmp.Or(cmp.Compare(all[i].Kind, all[j].Kind), cmp.Compare(all[i].Form, all[j].Form)) < 0
	})
	return all
}

func (k *kind) contents() KindContents {
	one := KindContents{Kind: k.gvk.GroupKind().String(), Form: k.form.String(), Synced: k.hasListed()}
	for _, i := range k.informers() {
		objects := i.index.List()
		one.Objects += len(objects)
		one.SkippedWrites += i.counts.skipped.Load()
		one.Bytes += int(estimateSize(objects))
		if at := i.counts.lastEvent.Load(); at > 0 && time.Unix(0, at).After(one.LastEvent) {
			one.LastEvent = time.Unix(0, at)
		}
	}
	if err := k.latestError(); err != nil {
		one.Error = err.Error()
	}
	var lines []string
	for _, err := range k.namedUnreadables() {
		lines = append(lines, fmt.Sprintf("%.500s", strings.ReplaceAll(err.Error(), "\n", " ")))
	}
	one.Unreadable = strings.Join(lines, "\n")
	return one
}

// largeKind is the size in bytes from which a kind is logged that is cached only because it was read.
const largeKind = 10e6

// afterRead looks at the size of a kind after its first read. maintain does so later.
func (c *informerCache) afterRead(k *kind) {
	if !k.wasRead.Load() && !k.wasRead.Swap(true) {
		c.logIfLarge(k)
	}
}

func (c *informerCache) logIfLarge(k *kind) {
	if k.sizeLogged.Load() || k.requests.Load() > 0 || len(k.usersIndexes()) > 0 {
		return
	}
	if held := k.contents(); held.Bytes >= largeKind && !k.sizeLogged.Swap(true) {
		c.log.Info("A read has started a large cache of a kind that nothing watches", "kind", k.gvk.String(), "objects", held.Objects, "megabytes", held.Bytes/1e6,
			"advice", "add the kind to client.CacheOptions.DisableFor, read it with GetAPIReader, or restrict it in cache.Options.ByObject")
	}
}
