// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package checks

import (
	"errors"
	"fmt"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/wherry-dev/wherry/test/internal/deadline"
	"github.com/wherry-dev/wherry/test/operatortest/internal/operatorlog"
	"github.com/wherry-dev/wherry/test/operatortest/internal/variants"
)

// errRejected wraps the error when the API server or a webhook rejects one of the check's own
// writes. This is not a test failure, because rejecting a generated spec is a valid way to handle
// it.
var errRejected = errors.New("the API server has rejected a request")

// errNeverIdle means that the operator never stops reconciling, even with the spec that the test
// itself wrote. The check cannot usefully continue, because every step would wait as long as it is
// allowed to, until go test times out.
var errNeverIdle = errors.New("the operator is never idle, even with the sample's spec")

// busyAdvice gives the usual reasons why an operator is constantly busy.
const busyAdvice = "Its reconciles may be dialing a pod, which is only simulated, or each may start the next. " +
	"Give the operator a fake of what it calls."

// rejectedFields returns the spec fields named in the API server's rejection. A webhook's denial
// usually names none.
func rejectedFields(rejection error) []string {
	response, ok := errors.AsType[*apierrors.StatusError](rejection)
	if !ok || response.ErrStatus.Details == nil {
		return nil
	}

	var fields []string
	for _, cause := range response.ErrStatus.Details.Causes {
		// A rule on the whole object has the field "<nil>".
		if strings.HasPrefix(cause.Field, "spec") {
			fields = append(fields, cause.Field)
		}
	}
	return fields
}

// isTolerable reports whether a correct operator can cause err, in which case it must not fail the
// test. For example, a webhook may deny all deletions, or a cleanup may outlast WaitTimeout.
func isTolerable(err error) bool {
	if isTimeout(err) {
		// If go test's -timeout has cut the wait short, the test cannot go on.
		return !deadline.Near()
	}
	return errors.Is(err, errRejected) || errors.Is(err, errNeverIdle)
}

// ignoreTolerable returns nil if err is tolerable, and otherwise err.
func ignoreTolerable(err error) error {
	if isTolerable(err) {
		return nil
	}
	return err
}

// A stepError records the step of CheckSpecs in which an error occurred.
type stepError struct {
	step   string // the name of a variant, or a phrase such as "deleting the object"
	advice string // may be empty
	err    error
}

// variantError turns err, which occurred while trying the generated spec v, into a failure that
// names v and explains how to skip it. If the operator is never idle or go test is out of time, v
// is not at fault, so the error does not mention it.
func variantError(target Target, v variants.Variant, err error) error {
	if errors.Is(err, errNeverIdle) {
		return err
	}
	if isTimeout(err) && deadline.Near() {
		return &stepError{step: "CheckSpecs has run out of time", err: err}
	}

	advice := "Handle this spec, or let the CRD reject it. To skip this variant, call: " + target.callWith("CheckSpecs", v.Exception)
	return &stepError{step: v.Name, advice: advice, err: err}
}

func (e *stepError) Error() string {
	advice := ""
	if e.advice != "" {
		advice = "\n" + e.advice
	}

	// A logged panic includes a long stack trace, so lead with a summary and the advice.
	if panicked, ok := errors.AsType[*operatorlog.Panic](e.err); ok && panicked.Value != "" {
		return fmt.Sprintf("%s: %s: %s%s\n\n%v", e.step, panicked.Place, panicked.Value, advice, e.err)
	}
	return fmt.Sprintf("%s: %v%s", e.step, e.err, advice)
}

func (e *stepError) Unwrap() error { return e.err }
