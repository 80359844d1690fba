// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package listwatch

import (
	"context"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/cache/internal/ownwrites"
	"github.com/wherry-dev/wherry/cache/internal/store"
)

// stateAttempts is how often ServerState tries to list. The pauses between them add up to 700 ms.
const stateAttempts = 4

// State is the metadata that the server has at one version.
type State struct {
	Version string
	// Objects has the versions and labels, by key. It is incomplete if the store has reached Version.
	Objects map[string]Entry
}

// Entry is one object of a State.
type Entry struct {
	Version string
	Labels  map[string]string
}

// ServerState lists the metadata of the scope, with a few retries. It returns neither a state nor an error if the reflector has
// listed the kind meanwhile.
func (s *Source) ServerState(ctx context.Context) (state *State, err error) {
	scope := *s.scope
	scope.Transform = nil
	metadata, err := newRequester(s.config, &metav1.PartialObjectMetadata{}, s.gvk, s.mapping, &scope)
	if err != nil {
		return nil, err
	}
	metadata.once = true // client-go would follow Retry-After ten times
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	relisted := s.continuity.untilNextList()
	defer context.AfterFunc(relisted, cancel)()
	for attempt, pause := 1, 100*time.Millisecond; ; attempt, pause = attempt+1, 2*pause {
		state, err = s.listState(ctx, metadata)
		if err == nil || attempt == stateAttempts || Sleep(ctx, pause) != nil {
			break
		}
	}
	if relisted.Err() != nil {
		err = nil
	}
	return state, err
}

func (s *Source) listState(ctx context.Context, metadata *requester) (*State, error) {
	state := &State{Objects: map[string]Entry{}}
	for opts := (metav1.ListOptions{Limit: livePageSize}); ; opts.Limit = s.pageSize() {
		list, err := metadata.list(ctx, metadata.namespace, opts)
		if err != nil {
			return nil, err
		}
		for _, item := range list.Items {
			if m, ok := item.(metav1.Object); ok {
				state.Objects[store.KeyOf(m)] = Entry{m.GetResourceVersion(), m.GetLabels()}
			}
		}
		state.Version, opts.Continue = list.ResourceVersion, list.Continue
		if opts.Continue == "" || ownwrites.AtLeast(s.Version(), state.Version) {
			return state, nil
		}
	}
}

// Sleep returns the error of ctx if that ends first.
func Sleep(ctx context.Context, d time.Duration) error {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-ctx.Done():
	}
	return ctx.Err()
}
