// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache

import (
	"context"
	"slices"
	"sync"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/cache/internal/ownwrites"
)

// maxCatchUp is how long CatchUp waits for the watches.
const maxCatchUp = 10 * time.Second

// CatchUp makes later reads show all that was written before the call, by anyone. A manager calls it when it becomes the
// leader. If a watch is still behind after maxCatchUp, reads treat that like a missing own write.
func (c *informerCache) CatchUp(ctx context.Context) {
	limited, cancel := context.WithTimeout(ctx, maxCatchUp)
	defer cancel()
	var work sync.WaitGroup
	for _, k := range c.allKinds() {
		for _, i := range k.informers() {
			work.Go(func() {
				version, err := c.catchUp(limited, k, i)
				if err != nil && ctx.Err() == nil && !isRefusal(err) {
					i.lister.health.log.Info("The cache may lack writes of the last leader, so reads go to the API server until it has them", "error", err.Error())
					i.writes.RecordWrite(&ownwrites.Fact{Claim: ownwrites.Unknown}, version, ownwrites.Pending{})
				}
			})
		}
	}
	work.Wait()
}

// catchUp waits until the store has reached the server's latest version, which it returns. The store of a quiet kind does
// so only with a bookmark, up to a minute later. So it is also compared with a list of the metadata.
func (c *informerCache) catchUp(ctx context.Context, k *kind, i *informer) (version string, err error) {
	sc := i.scope
	sc.transform = nil
	lister, err := c.newListWatch(&metav1.PartialObjectMetadata{}, k.gvk, k.mapping, &sc, i.counts)
	if err != nil {
		return "", err
	}
	reached := func() bool { return ownwrites.AtLeast(i.storeVersion(), version) }
	versions := map[string]string{}
	for opts := (metav1.ListOptions{Limit: livePageSize}); !reached(); opts.Limit = listPageSize {
		list, err := lister.list(ctx, lister.namespace, opts)
		if err != nil {
			return version, err
		}
		for _, obj := range list.Items {
			versions[keyOf(obj)] = versionOf(obj)
		}
		if version, opts.Continue = list.ResourceVersion, list.Continue; opts.Continue == "" {
			break
		}
	}
	differs := func(obj any) bool { return versions[keyOf(obj)] != versionOf(obj) }
	for pause := time.Millisecond; err == nil && !reached(); pause = min(2*pause, maxEventWait) {
		if stored := i.index.List(); len(stored) == len(versions) && !slices.ContainsFunc(stored, differs) {
			break
		}
		err = sleep(ctx, pause)
	}
	return version, err
}
