// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep

import (
	"context"
	"encoding/json"
	"fmt"
	"reflect"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/internal/ownstatus"
	"github.com/wherry-dev/wherry/controller/keep/internal/jsontree"
	"github.com/wherry-dev/wherry/controller/keep/internal/live"
)

// writeTimeout limits the write of a status, which the deadline of the reconcile does not.
const writeTimeout = 30 * time.Second

// statusTreeOf returns the status of obj as JSON. It is never nil.
func statusTreeOf(obj client.Object) (jsontree.Object, error) {
	content, err := jsontree.Of(withOnlyStatus(obj))
	if err != nil {
		return nil, fmt.Errorf("encode the status: %w", err)
	}
	if status, ok := content["status"].(jsontree.Object); ok {
		return status, nil
	}
	return jsontree.Object{}, nil
}

// withOnlyStatus returns an object that shares the status of obj, and is otherwise empty. It is much quicker to encode.
func withOnlyStatus(obj client.Object) client.Object {
	whole := reflect.Indirect(reflect.ValueOf(obj))
	if whole.Kind() != reflect.Struct || jsontree.EncodesItself(whole.Type()) {
		return obj
	}
	bare := reflect.New(whole.Type())
	from, to := fieldOf(whole, "Status"), fieldOf(bare.Elem(), "Status")
	if !from.IsValid() || !to.CanSet() {
		return obj
	}
	to.Set(from)
	return bare.Interface().(client.Object)
}

// writeStatus writes the status of obj if it differs from the stored one, or returns how long new messages have to wait. before is
// the status that was stored at version.
func writeStatus(
	reconcileCtx context.Context, c client.Client, obj client.Object, before jsontree.Object, version string,
) (pause time.Duration, err error) {
	ctx, cancel := writeContext(reconcileCtx)
	defer cancel()
	if obj.GetResourceVersion() != version { // the work has written the object, and perhaps its status
		before, err = storedStatus(ctx, c, obj)
		if err != nil {
			return 0, client.IgnoreNotFound(err)
		}
	}
	after, err := statusTreeOf(obj)
	if err != nil {
		return 0, err
	}
	changed, filter := !reflect.DeepEqual(before, after), ownstatus.For(ctx, obj)
	onlyMessages := changed && reflect.DeepEqual(withoutMessages(before), withoutMessages(after))
	if !onlyMessages || filter != nil { // with the filter, a write starts no reconcile, so there is no loop to slow down
		messages.forget(obj)
	} else if pause := messages.admit(obj); pause > 0 {
		return pause, nil
	}
	// An outdated object only seems unchanged. Its write has a conflict, which brings another reconcile.
	if !changed && !filter.IsOutdated(obj) {
		return 0, nil
	}
	if err := sendStatus(ctx, c, obj, before, after); client.IgnoreNotFound(err) != nil {
		return 0, fmt.Errorf("write the status: %w", err)
	}
	return 0, nil
}

// writeContext outlasts the deadline of the reconcile, but not a stop of the controller that comes before it.
func writeContext(reconcileCtx context.Context) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(reconcileCtx), writeTimeout)
	unregister := context.AfterFunc(reconcileCtx, func() {
		if isStopping(reconcileCtx) {
			cancel()
		}
	})
	return ctx, func() {
		unregister()
		cancel()
	}
}

// storedStatus returns the status that is stored for obj.
func storedStatus(ctx context.Context, c client.Client, obj client.Object) (jsontree.Object, error) {
	stored, err := storedObject(ctx, c, obj)
	if err != nil {
		return nil, err
	}
	return statusTreeOf(stored)
}

// storedObject returns obj as the server has it. It needs no request if the cache has the version of obj.
func storedObject(ctx context.Context, c client.Client, obj client.Object) (client.Object, error) {
	key := client.ObjectKeyFromObject(obj)
	stored := live.Blank(obj, schema.GroupVersionKind{}, key)
	err := c.Get(ctx, key, stored)
	if err != nil || stored.GetResourceVersion() != obj.GetResourceVersion() {
		stored = live.Blank(obj, schema.GroupVersionKind{}, key)
		err = live.Get(ctx, c, stored)
	}
	if err != nil {
		return nil, fmt.Errorf("read the stored status: %w", err)
	}
	return stored, nil
}

// sendStatus replaces the stored status, before, with after. The error is NotFound only if the object is gone.
func sendStatus(ctx context.Context, c client.Client, obj client.Object, before, after jsontree.Object) error {
	filter := ownstatus.For(ctx, obj)
	end := filter.Begin(obj)
	err := patchStatus(ctx, c, obj, before, after)
	end()
	if err != nil || filter == nil {
		return err
	}
	stored, err := statusTreeOf(obj)
	if err == nil {
		filter.AddToBatch(withoutMessages(before), withoutMessages(stored))
	}
	return err
}

// patchStatus is the request of sendStatus. It fills obj with the answer.
func patchStatus(
	ctx context.Context, c client.Client, obj client.Object, before, after jsontree.Object, opts ...client.SubResourcePatchOption,
) error {
	// The patch has the whole status, because a required field that is zero may not be stored yet. The version keeps the
	// conditions that others have written since.
	jsontree.MarkRemovals(before, after)
	patch, err := json.Marshal(jsontree.Object{"metadata": jsontree.Object{"resourceVersion": obj.GetResourceVersion()}, "status": after})
	if err != nil {
		return err
	}
	err = c.Status().Patch(ctx, obj, client.RawPatch(types.MergePatchType, patch), opts...)
	if apierrors.HasStatusCause(err, metav1.CauseTypeFieldValueRequired) {
		return fmt.Errorf("%w (if a reconcile can leave that field unset, give it omitempty, and generate and install the CRD again)", err)
	}
	if !apierrors.IsNotFound(err) {
		return err
	}
	// The server gives the same answer for a missing object and a missing subresource.
	if apierrors.IsNotFound(live.Get(ctx, c, live.Blank(obj, schema.GroupVersionKind{}, client.ObjectKeyFromObject(obj)))) {
		return err
	}
	return fmt.Errorf("%s: unless the object was just deleted, its kind has no status subresource: "+
		"add one to the CRD, or call WithStatusSubresource for a fake client", err.Error()) // wrapped, IgnoreNotFound would hide it
}
