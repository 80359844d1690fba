// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep

import (
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/apiutil"
	"github.com/wherry-dev/wherry/controller/internal/applied"
)

// identity names a child in any version of its kind.
type identity = applied.Child

// set is the children of one owner, during one call.
type set struct {
	Children
	client    client.Client
	owner     client.Object
	ownerKind schema.GroupVersionKind
	label     string             // the value of setLabel
	kinds     []schema.GroupKind // in the order of Children.Kinds
}

func (ch Children) setOf(c client.Client, owner client.Object) (*set, error) {
	if ch.FieldOwner == "" {
		return nil, errors.New("the FieldOwner is empty: set Children.FieldOwner to the name of your controller")
	}
	if apiutil.IsNil(owner) {
		return nil, errors.New("the owner is nil")
	}
	ownerKind, err := c.GroupVersionKindFor(owner)
	if err != nil {
		return nil, fmt.Errorf("the owner: %w", err)
	}
	s := &set{Children: ch, client: c, owner: owner, ownerKind: ownerKind}
	s.label = hash([]byte(string(owner.GetUID()) + "/" + ch.FieldOwner))
	for i, list := range ch.Kinds {
		if apiutil.IsNil(list) {
			return nil, fmt.Errorf("the list Children.Kinds[%d] is nil: use an empty list, such as &corev1.ServiceList{}", i)
		}
		kind, err := c.GroupVersionKindFor(list)
		if err != nil {
			return nil, fmt.Errorf("the list Children.Kinds[%d]: %w", i, err)
		}
		s.kinds = append(s.kinds, apiutil.ItemKind(kind).GroupKind())
	}
	return s, nil
}

// hash returns a valid value for a label. Stored objects have such values, so it must never change.
func hash(data []byte) string {
	sum := sha256.Sum256(data)
	return hex.EncodeToString(sum[:16])
}

func (s *set) isOwnerDeleted() bool { return s.owner.GetDeletionTimestamp() != nil }

// isOwnerDeletedWith reports whether the garbage collector still has the work to do that one of its finalizers stands for.
func (s *set) isOwnerDeletedWith(finalizer string) bool {
	return s.isOwnerDeleted() && slices.Contains(s.owner.GetFinalizers(), finalizer)
}

// mayCreate reports whether the owner can get a new child. The garbage collector would delete or orphan one while it is at work.
func (s *set) mayCreate() bool {
	if !s.isOwnerDeleted() {
		return true
	}
	collecting := s.isOwnerDeletedWith(metav1.FinalizerOrphanDependents) || s.isOwnerDeletedWith(metav1.FinalizerDeleteDependents)
	return isCleaningUp(s.owner) && !collecting
}
