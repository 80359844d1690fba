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
	"github.com/wherry-dev/wherry/test/operatortest/internal/subject"
	"github.com/wherry-dev/wherry/test/operatortest/internal/variants"
)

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

// A stepError records the step of CheckSpecs in which an error occurred.
type stepError struct {
	step   string // the name of a variant, or a phrase such as "deleting the object"
	advice string // may be empty
	err    error
}

// variantError turns err, which occurred while trying the generated spec v, into a failure that
// names v and explains how to skip it. If the operator is never idle or go test is out of time, v
// is not at fault, so the error does not mention it.
func variantError(target subject.Target, v variants.Variant, err error) error {
	if errors.Is(err, subject.ErrNeverIdle) {
		return err
	}
	if subject.IsTimeout(err) && deadline.Near() {
		return &stepError{step: "CheckSpecs has run out of time", err: err}
	}

	advice := "Handle this spec, or let the CRD reject it. To skip this variant, call: " + callWith(target, "CheckSpecs", v.Exception)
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
