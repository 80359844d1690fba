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
	"k8s.io/apimachinery/pkg/types"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/internal/ownstatus"
	"github.com/wherry-dev/wherry/controller/keep/internal/jsontree"
	"github.com/wherry-dev/wherry/controller/keep/internal/live"
)

// writeTimeout limits the write of a status. The deadline of the reconcile does not apply to it, so that a timeout can be reported.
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

// writeStatus writes the status of obj if it differs from the stored status. before and version are the status and the resourceVersion
// that obj had when Status was called.
//
// If only messages have changed and messageLimiter holds them back, it writes nothing, and returns how long they have to wait.
func writeStatus(
	reconcileCtx context.Context, c client.Client, obj client.Object, before jsontree.Object, version string,
) (pause time.Duration, err error) {
	ctx, cancel := writeContext(reconcileCtx)
	defer cancel()

	if obj.GetResourceVersion() != version {
		// The work has written the object, so before may no longer be the stored status. For example, the work has saved a note and
		// then cleared it in memory. Compared with before, nothing has changed, and the note would stay on the server.
		before, err = storedStatus(ctx, c, obj)
		if err != nil {
			return 0, client.IgnoreNotFound(err)
		}
	}

	after, err := statusTreeOf(obj)
	if err != nil {
		return 0, err
	}
	changed := !reflect.DeepEqual(before, after)
	filter := ownstatus.For(ctx, obj) // nil without builder.IgnoreOwnStatus

	onlyMessages := changed && reflect.DeepEqual(withoutMessages(before), withoutMessages(after))
	if !onlyMessages || filter != nil { // with the filter, a write starts no reconcile, so there is no loop to slow down
		messages.forget(obj)
	} else if pause := messages.admit(obj); pause > 0 {
		return pause, nil
	}

	// obj may come from a cache that lacks this controller's last write. Say that write has set Ready=False, obj still has Ready=True,
	// and the work has now succeeded. The status seems unchanged, although the server has Ready=False, and the filter drops the event
	// that would show it. So the write is sent anyway: it fails with a conflict, and the retry reads the current object.
	if !changed && !filter.IsOutdated(obj) {
		return 0, nil
	}

	if err := sendStatus(ctx, c, obj, before, after); client.IgnoreNotFound(err) != nil {
		return 0, fmt.Errorf("write the status: %w", err)
	}
	return 0, nil
}

// writeContext returns the context for the write of a status. It goes on when the deadline of the reconcile passes. It is cancelled if
// the controller stops before that deadline.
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

// storedObject returns obj without the changes that were made in memory. If the cache has the version of obj, that is the result, even
// if the server has a newer one. Otherwise it asks the server.
func storedObject(ctx context.Context, c client.Client, obj client.Object) (client.Object, error) {
	key := client.ObjectKeyFromObject(obj)
	stored := blankOf(obj)
	err := c.Get(ctx, key, stored)
	if err != nil || stored.GetResourceVersion() != obj.GetResourceVersion() {
		stored = blankOf(obj)
		err = live.Get(ctx, c, stored)
	}
	if err != nil {
		return nil, fmt.Errorf("read the stored status: %w", err)
	}
	return stored, nil
}

// blankOf returns an object to read obj into. It keeps the kind, which the Go type of an unstructured object does not tell.
func blankOf(obj client.Object) client.Object {
	return live.Blank(obj, obj.GetObjectKind().GroupVersionKind(), client.ObjectKeyFromObject(obj))
}

// sendStatus replaces the stored status, before, with after. It announces the write to the filter of
// builder.IgnoreOwnStatus, if the controller has one. The error is NotFound only if the object is gone.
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
	// The patch has the whole status and not only the difference. A required field whose value is zero looks the same in before and
	// after, even if it was never stored, and the server would reject a status without it.
	//
	// A merge patch replaces the list of conditions as a whole. With the resourceVersion, the server answers with a conflict if another
	// controller has written a condition since obj was read, so that condition is not lost.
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

	// The server answers NotFound both if the object is gone and if its kind has no status subresource. A read tells which it is. In the
	// second case the error has only the text of the answer, or the caller's IgnoreNotFound would hide it.
	if apierrors.IsNotFound(live.Get(ctx, c, blankOf(obj))) {
		return err
	}
	return fmt.Errorf("%s: unless the object was just deleted, its kind has no status subresource: "+
		"add one to the CRD, or call WithStatusSubresource for a fake client", err.Error())
}
