// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package consistency

import (
	"context"
	"time"

	"k8s.io/apimachinery/pkg/labels"

	"github.com/wherry-dev/wherry/cache/internal/listwatch"
	"github.com/wherry-dev/wherry/cache/internal/ownwrites"
	"github.com/wherry-dev/wherry/cache/internal/store"
)

// CatchUp makes later reads show all that was written before the call, by anyone. It waits for the watch until ctx is done, and
// then treats what the store still lacks like own writes. If the server does not say what it has, CatchUp returns its error, and
// reads use the store as it is.
//
// The store of a quiet kind reaches the server's version only with a bookmark, up to a minute later. So it is compared with a
// list of the metadata.
func (r *Reader) CatchUp(ctx context.Context) error {
	state, err := r.source.ServerState(ctx)
	if state == nil {
		return err
	}
	for pause := time.Millisecond; len(r.differences(state)) > 0; pause = min(2*pause, maxEventWait) {
		if listwatch.Sleep(ctx, pause) != nil {
			r.recordMissing(state)
			break
		}
	}
	return nil
}

// differences returns the keys in which the store is behind a state.
func (r *Reader) differences(state *listwatch.State) (keys []string) {
	if ownwrites.AtLeast(r.source.Version(), state.Version) {
		return nil
	}
	for key, entry := range state.Objects {
		if store.VersionOf(r.store.Get(key)) != entry.Version {
			keys = append(keys, key)
		}
	}
	for _, key := range r.store.Keys() {
		if _, exists := state.Objects[key]; !exists {
			keys = append(keys, key)
		}
	}
	return keys
}

// recordMissing records what the store lacks of a state as own writes. Reads of other objects need not wait.
func (r *Reader) recordMissing(state *listwatch.State) {
	if r.source.Version() == "" {
		return // reads wait for the list
	}
	for _, key := range r.differences(state) {
		fact, version := &ownwrites.Fact{Selection: ownwrites.OfKey(key), Unclear: true}, state.Version
		if entry, exists := state.Objects[key]; exists {
			obj := &writtenObject{version: entry.Version}
			if !r.scope.HasOwnTransform() {
				obj.labels = labels.Merge(nil, entry.Labels)
			}
			fact.Objects, fact.Unclear, version = map[string]ownwrites.Object{key: obj}, obj.labels == nil, entry.Version
		}
		r.writes.RecordWrite(fact, version, ownwrites.Pending{})
	}
}
