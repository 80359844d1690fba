// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache

import (
	"context"
	"sync"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/wherry-dev/wherry/cache/internal/ownwrites"
)

const (
	// maxCatchUp is how long CatchUp waits for the watches.
	maxCatchUp = 10 * time.Second

	// catchUpAttempts is how often CatchUp tries to list a kind. The pauses between them add up to 700 ms.
	catchUpAttempts = 4
)

// CatchUp makes later reads show all that was written before the call, by anyone. A manager calls it when it becomes the
// leader. If a watch is still behind after maxCatchUp, reads treat what it lacks like own writes. If the server does not say
// what it has, reads use the cache as it is.
func (c *informerCache) CatchUp(ctx context.Context) {
	limited, cancel := context.WithTimeout(ctx, maxCatchUp)
	defer cancel()
	var work sync.WaitGroup
	for _, k := range c.allKinds() {
		for _, i := range k.informers() {
			work.Go(func() {
				if err := c.catchUp(limited, k, i); err != nil && ctx.Err() == nil && !isRefusal(err) {
					i.lister.health.log.Info("The cache may lack the writes of the last leader for a moment", "error", err.Error())
				}
			})
		}
	}
	work.Wait()
}

// serverState is the metadata that the server has at one version.
type serverState struct {
	version string
	objects map[string]*writtenObject // incomplete if the store has reached the version
}

// catchUp waits until the store has reached the server's latest version. The store of a quiet kind does so only with a
// bookmark, up to a minute later. So it is also compared with a list of the metadata.
func (c *informerCache) catchUp(ctx context.Context, k *kind, i *informer) error {
	sc := i.scope
	sc.transform = nil
	lister, err := c.newListWatch(&metav1.PartialObjectMetadata{}, k.gvk, k.mapping, &sc, i.counts)
	if err != nil {
		return err
	}
	state, err := i.askForState(ctx, lister)
	if state == nil {
		return err
	}
	for pause := time.Millisecond; len(i.differences(state)) > 0; pause = min(2*pause, maxEventWait) {
		if sleep(ctx, pause) != nil {
			i.recordMissing(state)
			break
		}
	}
	return nil
}

// askForState lists the server's state, with a few retries. It returns neither a state nor an error if the informer has listed
// the kind meanwhile.
func (i *informer) askForState(ctx context.Context, lister *listWatch) (state *serverState, err error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	relisted := i.lister.continuity.untilNextList()
	defer context.AfterFunc(relisted, cancel)()
	for attempt, pause := 1, 100*time.Millisecond; ; attempt, pause = attempt+1, 2*pause {
		state, err = i.listState(ctx, lister)
		if err == nil || attempt == catchUpAttempts || sleep(ctx, pause) != nil {
			break
		}
	}
	if relisted.Err() != nil {
		err = nil
	}
	return state, err
}

func (i *informer) listState(ctx context.Context, lister *listWatch) (*serverState, error) {
	state := &serverState{objects: map[string]*writtenObject{}}
	for opts := (metav1.ListOptions{Limit: livePageSize}); ; opts.Limit = listPageSize {
		list, err := lister.list(ctx, lister.namespace, opts)
		if err != nil {
			return nil, err
		}
		for _, item := range list.Items {
			obj := &writtenObject{version: versionOf(item)}
			if m, ok := item.(metav1.Object); ok && !i.scope.hasOwnTransform() {
				obj.labels = labels.Merge(nil, m.GetLabels())
			}
			state.objects[keyOf(item)] = obj
		}
		state.version, opts.Continue = list.ResourceVersion, list.Continue
		if opts.Continue == "" || ownwrites.AtLeast(i.storeVersion(), state.version) {
			return state, nil
		}
	}
}

// differences returns the keys in which the store is behind a state.
func (i *informer) differences(state *serverState) (keys []string) {
	if ownwrites.AtLeast(i.storeVersion(), state.version) {
		return nil
	}
	for key, obj := range state.objects {
		if versionOf(i.stored(key)) != obj.version {
			keys = append(keys, key)
		}
	}
	for _, key := range i.index.ListKeys() {
		if state.objects[key] == nil {
			keys = append(keys, key)
		}
	}
	return keys
}

// recordMissing records what the store lacks of a state as own writes. Reads of other objects need not wait.
func (i *informer) recordMissing(state *serverState) {
	if i.storeVersion() == "" {
		return // reads wait for the list
	}
	for _, key := range i.differences(state) {
		fact, version := &ownwrites.Fact{Selection: ownwrites.OfKey(key), Unclear: true}, state.version
		if obj := state.objects[key]; obj != nil {
			fact.Objects, fact.Unclear, version = map[string]ownwrites.Object{key: obj}, obj.labels == nil, obj.version
		}
		i.writes.RecordWrite(fact, version, ownwrites.Pending{})
	}
}
