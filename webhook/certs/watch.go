// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package certs

import (
	"context"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/watch"

	"github.com/wherry-dev/wherry/client"
)

// refusedWatchPause is the time between two watches that the role does not allow. Each refusal is a line in the audit log.
const refusedWatchPause = 10 * time.Minute

// follow signals on changed whenever a target may have changed, until ctx ends. It only brings the next sync forward, so a
// watch that fails or hangs costs no more than one interval.
func (k *keeper) follow(ctx context.Context, t *target, changed chan<- struct{}) {
	for reported := false; ; {
		err := t.watch(ctx, k.client, changed)
		pause := k.options.retryInterval()
		if apierrors.IsForbidden(err) {
			pause = refusedWatchPause
		} else if err != nil {
			pause = k.options.interval()
		}
		if err != nil && ctx.Err() == nil && !reported {
			k.log.Info("Cannot watch an object that gets the webhook CA, so a removed CA is noticed later; the role needs the verb watch",
				"object", t.String(), "interval", k.options.interval(), "error", err.Error())
		}
		reported = err != nil
		if !sleep(ctx, pause) {
			return
		}
	}
}

// watch signals each event of one watch. The watch names no version, so its first event is the current object, and no change
// between two watches is missed. The field selector is what a role with resourceNames requires.
func (t *target) watch(ctx context.Context, c client.WithWatch, changed chan<- struct{}) error {
	list := &metav1.PartialObjectMetadataList{TypeMeta: metav1.TypeMeta{APIVersion: t.kind.APIVersion, Kind: t.kind.Kind + "List"}}
	events, err := c.Watch(ctx, list, client.MatchingFields{"metadata.name": t.name})
	if err != nil {
		return err
	}
	defer events.Stop()
	for event := range events.ResultChan() {
		if event.Type == watch.Error {
			return nil // an expired watch or a lost connection; the next one starts afresh
		}
		select {
		case changed <- struct{}{}:
		default: // a sync is already due
		}
	}
	return nil
}

// sleep reports whether d has passed before ctx ended.
func sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
	return ctx.Err() == nil
}
