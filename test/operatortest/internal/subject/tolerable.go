// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package subject

import (
	"errors"

	"github.com/wherry-dev/wherry/test/internal/deadline"
)

// ErrRejected wraps the error when the API server or a webhook rejects one of the check's own
// writes. This is not a test failure, because rejecting a generated spec is a valid way to handle
// it.
var ErrRejected = errors.New("the API server has rejected a request")

// ErrNeverIdle means that the operator never stops reconciling, even with the spec that the test
// itself wrote. The check cannot usefully continue, because every step would wait as long as it is
// allowed to, until go test times out.
var ErrNeverIdle = errors.New("the operator is never idle, even with the sample's spec")

// BusyAdvice gives the usual reasons why an operator is constantly busy.
const BusyAdvice = "Its reconciles may be dialing a pod, which is only simulated, or each may start the next. " +
	"Give the operator a fake of what it calls."

// IsTolerable reports whether a correct operator can cause err, in which case it must not fail the
// test. For example, a webhook may deny all deletions, or a cleanup may outlast WaitTimeout.
func IsTolerable(err error) bool {
	if IsTimeout(err) {
		// If go test's -timeout has cut the wait short, the test cannot go on.
		return !deadline.Near()
	}
	return errors.Is(err, ErrRejected) || errors.Is(err, ErrNeverIdle)
}

// IgnoreTolerable returns nil if err is tolerable, and otherwise err.
func IgnoreTolerable(err error) error {
	if IsTolerable(err) {
		return nil
	}
	return err
}
