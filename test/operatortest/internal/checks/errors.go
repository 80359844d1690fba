// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package checks

import (
	"errors"
	"fmt"

	"github.com/wherry-dev/wherry/test/internal/deadline"
	"github.com/wherry-dev/wherry/test/operatortest/internal/rehearsal"
	"github.com/wherry-dev/wherry/test/operatortest/internal/variants"
)

// errRejected marks an error with which the API server or a webhook has answered a write of the
// check. Rejecting a variant is a correct way to handle it.
var errRejected = errors.New("the API server has rejected a request")

// isTolerable reports whether a correct operator can cause err, so that it must not fail the test.
// For example, a webhook may deny each deletion, and a cleanup may take longer than WaitTimeout.
func isTolerable(err error) bool {
	if isTimeout(err) {
		// If go test's -timeout has cut the wait short, the test cannot go on.
		return !deadline.Near()
	}
	return errors.Is(err, errRejected)
}

// A stepError says during which step of CheckSpecs an error has happened.
type stepError struct {
	step   string // the name of a variant, or a phrase such as "deleting the object"
	advice string // may be empty
	err    error
}

// variantError returns the error for a step with v, with the advice on how to skip v.
func variantError(target Target, v variants.Variant, err error) error {
	advice := "Handle this spec, or let the CRD reject it. To skip this variant, call: " + target.callWith("CheckSpecs", v.Exception)
	return &stepError{step: v.Name, advice: advice, err: err}
}

func (e *stepError) Error() string {
	advice := ""
	if e.advice != "" {
		advice = "\n" + e.advice
	}

	// The text of a panic includes a long stack trace, so begin with a summary and the advice.
	if panicked, ok := errors.AsType[*rehearsal.Panic](e.err); ok {
		return fmt.Sprintf("%s: %s: %s%s\n\n%v", e.step, panicked.Place, panicked.Value, advice, e.err)
	}
	return fmt.Sprintf("%s: %v%s", e.step, e.err, advice)
}

func (e *stepError) Unwrap() error { return e.err }
