// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache

import (
	"cmp"
	"slices"
	"time"

	toolscache "k8s.io/client-go/tools/cache"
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
		one := KindContents{Kind: k.gvk.GroupKind().String(), Form: k.form.String(), Synced: toolscache.IsDone(checker{done: k.synced})}
		for _, i := range k.informers {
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
		all = append(all, one)
	}
	slices.SortFunc(all, func(a, b KindContents) int { return cmp.Or(cmp.Compare(a.Kind, b.Kind), cmp.Compare(a.Form, b.Form)) })
	return all
}
