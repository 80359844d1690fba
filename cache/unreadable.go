// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync/atomic"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/apiutil"
)

// ErrUnreadable is returned by reads of an object that exists, but does not fit its Go type or makes the transform fail. A
// List that would select such an object fails with it too, unless it has the option client.SkipUnreadable, or selects by a
// field index across namespaces.
type ErrUnreadable struct {
	GVK schema.GroupVersionKind
	Key client.ObjectKey
	Err error
}

// Error implements error.
func (e *ErrUnreadable) Error() string {
	return fmt.Sprintf("%s %s cannot be read: %v", e.GVK.Kind, strings.TrimPrefix(e.Key.String(), "/"), e.Err)
}

// Unwrap returns the cause, unless that would make the object look deleted.
func (e *ErrUnreadable) Unwrap() error {
	if apierrors.IsNotFound(e.Err) {
		return nil
	}
	return e.Err
}

// maxNamed limits how many unreadable objects are named in metrics and on the debug page, and at once in the log.
const maxNamed = 20

// unreadable takes the place of such an object in the store, so that the others of its kind go on.
type unreadable struct {
	metav1.PartialObjectMetadata
	err *ErrUnreadable
	// partial has the kind's Go type. It is for a deletion, which handlers must get even then.
	partial runtime.Object
	// outdated is set when the kind is listed again.
	outdated atomic.Bool
}

// GetResourceVersion is empty once a new list may bring the same version in readable form. client-go would take that for a
// resync, which not every handler gets.
func (u *unreadable) GetResourceVersion() string {
	if u.outdated.Load() {
		return ""
	}
	return u.ResourceVersion
}

// outdateUnreadables is called when a list is complete, before the store gets it.
func (i *informer) outdateUnreadables() {
	for _, u := range i.unreadables() {
		u.outdated.Store(true)
	}
}

func (u *unreadable) DeepCopyObject() runtime.Object { return u }

func (u *unreadable) failedTransform() bool { return errors.As(u.err.Err, new(transformError)) }

// hides reports whether a stored object cannot be read in a form. The metadata of one that does not fit its Go type can.
func hides(stored any, form apiutil.Form) bool {
	u, aside := stored.(*unreadable)
	return aside && (form != apiutil.Metadata || u.failedTransform())
}

// setAside returns what is stored for an object that cannot be read. A user's own informer takes only the kind's Go type, so
// there the object fails the whole list or watch.
func (lw *listWatch) setAside(m metav1.ObjectMeta, partial runtime.Object, cause error) (runtime.Object, error) {
	err := &ErrUnreadable{GVK: lw.gvk, Key: client.ObjectKey{Namespace: m.Namespace, Name: m.Name}, Err: cause}
	if lw.usersInformer {
		return nil, err
	}
	lw.counts.hadUnreadable.Store(true)
	return &unreadable{PartialObjectMetadata: metav1.PartialObjectMetadata{ObjectMeta: m}, err: err, partial: partial}, nil
}

// logUnreadable is called for each object that enters the store.
func (i *informer) logUnreadable(stored any) {
	if u, ok := stored.(*unreadable); ok {
		i.unreadableLog.Do(func() {
			i.lister.health.log.Error(u.err, "An object cannot be read, and gets no events until it is corrected; the others of its kind do", "object", keyOf(u))
		})
	}
}

// unreadables returns the objects that cannot be read, sorted by key.
func (i *informer) unreadables() (all []*unreadable) {
	if !i.counts.hadUnreadable.Load() {
		return nil
	}
	for _, stored := range i.index.List() {
		if u, ok := stored.(*unreadable); ok {
			all = append(all, u)
		}
	}
	slices.SortFunc(all, func(a, b *unreadable) int { return strings.Compare(keyOf(a), keyOf(b)) })
	return all
}

// namedUnreadables returns the errors of the first objects that cannot be read.
func (k *kind) namedUnreadables() (named []*ErrUnreadable) {
	for _, i := range k.informers() {
		for _, u := range i.unreadables() {
			named = append(named, u.err)
		}
	}
	return named[:min(len(named), maxNamed)]
}

// retryTransform tries one of the objects whose transform has failed, because the cause may have been outside the object. If
// it works, the reflector is made to list again.
func (i *informer) retryTransform(ctx context.Context) {
	failed := slices.DeleteFunc(i.unreadables(), func(u *unreadable) bool { return !u.failedTransform() })
	if len(failed) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, maintenanceInterval)
	defer cancel()
	u := failed[rand.IntN(len(failed))]
	list, err := i.lister.list(ctx, u.Namespace, metav1.ListOptions{FieldSelector: fields.OneTermEqualSelector(metav1.ObjectNameField, u.Name).String()})
	if err != nil || len(list.Items) != 1 || versionOf(list.Items[0]) != u.ResourceVersion {
		return // the watch reports a failure of the server, and brings a change
	}
	if _, still := list.Items[0].(*unreadable); !still {
		select {
		case i.lister.listAgain <- struct{}{}:
		case <-ctx.Done():
		}
	}
}
