// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package children

import (
	"context"
	"fmt"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/internal/applied"
	"github.com/wherry-dev/wherry/controller/keep/internal/jsontree"
	"github.com/wherry-dev/wherry/controller/keep/internal/kinds"
	"github.com/wherry-dev/wherry/controller/keep/internal/live"
	"github.com/wherry-dev/wherry/controller/keep/internal/ownership"
	"github.com/wherry-dev/wherry/internal/reads"
)

// A holder is a Namespace or a CRD: its deletion takes other objects with it. It has the rule Retain while one of those is retained.

// contentOf returns what is deleted with obj.
func contentOf(id ownership.ID, obj client.Object) (content applied.Content) {
	switch id.Kind {
	case kinds.Namespace:
		content.Namespace = id.Key.Name
	case kinds.CRD:
		crd, _ := jsontree.Of(obj) // a malformed one is never stored
		content.Kind.Group = jsontree.StringAt(crd, "spec", "group")
		content.Kind.Kind = jsontree.StringAt(crd, "spec", "names", "kind")
	}
	return content
}

// retainHolders gives the rule Retain to the desired holders that need it.
func (s *Set) retainHolders(p *plan) {
	retained := applied.Contents{}
	for _, c := range p.children {
		if c.rules.Retain {
			retained.Add(c.ID)
		}
	}

	for _, c := range p.children {
		if c.rules.Retain || c.content == (applied.Content{}) {
			continue
		}
		if retained[c.content] {
			c.addRetain()
			continue
		}
		c.findRetained = func(ctx context.Context) (*member, error) { return s.findRetained(ctx, c.content) }
	}
}

// retainIfHolding retains a holder after a call for another set has retained a child in it. Its own set will not take it back, because
// that asks the server the same question. The receiver is a copy, because the calls may run at the same time.
func (c child) retainIfHolding(ctx context.Context) error {
	held, err := c.findRetained(ctx)
	if held == nil {
		return err
	}
	c.rules.Retain = true
	return c.retain(ctx)
}

// findRetained asks the server for a retained object of one of the set's kinds in content. It returns nil if there is none.
func (s *Set) findRetained(ctx context.Context, content applied.Content) (*member, error) {
	ctx = new(reads.Live).Into(ctx)
	for i, kind := range s.kinds {
		if content.Namespace == "" && kind != content.Kind {
			continue
		}
		members, err := s.list(ctx, i, content.Namespace, ownership.RetainedSet, nil)
		if apierrors.IsForbidden(err) && content.Namespace != "" {
			continue // the operator can have no children where it may not list them
		}
		if err != nil {
			return nil, fmt.Errorf("look for retained objects of kind %s: %w", kind.Kind, err)
		}
		for _, m := range members {
			if content.Has(m.ID) && !m.now.Terminating {
				return &m, nil
			}
		}
	}
	return nil, nil
}

// readUID asks the server for the UID of a child of any set.
func (s *Set) readUID(ctx context.Context, want applied.Want) (types.UID, error) {
	obj := live.Blank(&unstructured.Unstructured{}, want.Kind.WithVersion(want.Version), want.Key)
	err := live.Get(ctx, s.writer.client, obj)
	return obj.GetUID(), err
}
