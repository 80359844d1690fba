// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package file

import (
	"context"
	"errors"
	"fmt"
	"net/http"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	utilerrors "k8s.io/apimachinery/pkg/util/errors"
	"k8s.io/apiserver/pkg/storage"
	"k8s.io/apiserver/pkg/storage/value"
)

// maxCorruptObjects is after how many unreadable objects a list stops.
const maxCorruptObjects = 100

var (
	errTransform = errors.New("data from the storage is not transformable")
	errDecode    = errors.New("object not decodable")
	errTooMany   = errors.New("too many errors, the list is truncated")
)

// unreadableError says that a stored object cannot be transformed or decoded. It is used only with the feature gate
// AllowUnsafeMalformedObjectDeletion, which allows clients to find and delete such objects.
type unreadableError struct {
	step  error
	rev   int64
	cause error
}

func (e *unreadableError) Error() string {
	return fmt.Sprintf("%v (revision %d): %v", e.step, e.rev, e.cause)
}
func (e *unreadableError) Unwrap() []error { return []error{e.step, e.cause} }

// markingTransformer returns an unreadableError if an object cannot be transformed, unless the transformer says that the data
// is intact, as it does for a compression that only a newer server knows.
type markingTransformer struct{ value.Transformer }

func (t markingTransformer) TransformFromStorage(ctx context.Context, data []byte, dataCtx value.Context) ([]byte, bool, error) {
	out, stale, err := t.Transformer.TransformFromStorage(ctx, data, dataCtx)
	if value.IsDataCorruption(err) {
		err = &unreadableError{step: errTransform, cause: err}
	}
	return out, stale, err
}

func decodeError(rev int64, err error) error {
	if unsafeDeletionAllowed() {
		return &unreadableError{errDecode, rev, err}
	}
	return err
}

// readError returns the error for a client that reads one object.
func readError(key string, err error) error {
	var u *unreadableError
	if errors.As(err, &u) {
		return storage.NewCorruptObjError(key, u)
	}
	return err
}

// listFailures collects the errors of objects that a list cannot read.
type listFailures struct {
	errs  []error
	abort error
}

// add adds the error of one object. It reports whether the list should stop.
func (l *listFailures) add(key string, err error) bool {
	var u *unreadableError
	if !unsafeDeletionAllowed() || !errors.As(err, &u) {
		l.abort = err
		return true
	}
	l.errs = append(l.errs, storage.NewCorruptObjError(key, u))
	if len(l.errs) >= maxCorruptObjects {
		l.abort = errTooMany
	}
	return l.abort != nil
}

// err returns one error for all failures, or nil.
func (l *listFailures) err(resource schema.GroupResource) error {
	if len(l.errs) == 0 {
		return l.abort
	}
	var causes []metav1.StatusCause
	for _, err := range l.errs {
		var s *storage.StorageError
		errors.As(err, &s)
		causes = append(causes, metav1.StatusCause{
			Type: metav1.CauseTypeUnexpectedServerResponse, Field: s.Key, Message: err.Error(),
		})
	}
	switch {
	case errors.Is(l.abort, errTooMany):
		causes = append(causes, metav1.StatusCause{Type: metav1.CauseTypeTooMany, Message: errTooMany.Error()})
	case l.abort != nil:
		causes = append(causes, metav1.StatusCause{Type: metav1.CauseTypeUnexpectedServerResponse, Message: l.abort.Error()})
	}
	message := fmt.Sprintf("failed to read one or more %s from the storage: %v", resource, l.errs[0])
	if more := len(l.errs) - 1; more > 0 {
		message = fmt.Sprintf("%s (and %d more)", message, more)
	}
	return &statusError{cause: utilerrors.NewAggregate(l.errs), StatusError: apierrors.StatusError{ErrStatus: metav1.Status{
		Status: metav1.StatusFailure, Code: http.StatusInternalServerError, Reason: metav1.StatusReasonStoreReadError,
		Message: message,
		Details: &metav1.StatusDetails{Group: resource.Group, Kind: resource.Resource, Name: "list", Causes: causes},
	}}}
}

// loadUnreadable returns the state for deleting an object that cannot be read. It is an error if the object can be read.
func (st *Storage) loadUnreadable(ctx context.Context, key string, v *version, rev int64) (*state, error) {
	if v == nil {
		return nil, storage.NewKeyNotFoundError(key, rev)
	}
	_, err := st.decodeVersion(ctx, v, v.mod)
	if err == nil {
		return nil, storage.NewInvalidObjError(key, "the object can be read: delete it without this option")
	}
	if !value.IsDataCorruption(err) {
		return nil, err
	}
	return &state{rev: v.mod}, nil
}
