// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package operatorlog

import (
	"context"
	"strings"
	"testing"

	"github.com/go-logr/logr"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/webhook/admission"
)

// testModuleDir is the root of the module that contains this file. With it as the project's
// directory, this file counts as the project's own code.
const testModuleDir = "../../.."

// panicInLibrary is a webhook's handler that makes a library panic.
func panicInLibrary(context.Context, admission.Request) admission.Response {
	resource.MustParse("much")
	return admission.Allowed("")
}

// panicInWebhook lets a real webhook recover from a panic.
func panicInWebhook(t *testing.T, logger logr.Logger) {
	webhook := admission.Webhook{
		Handler:        admission.HandlerFunc(panicInLibrary),
		LogConstructor: func(logr.Logger, *admission.Request) logr.Logger { return logger },
	}
	webhook.Handle(t.Context(), admission.Request{})
}

// Panics at one place outside a reconciler give one warning, which names that place in the project.
// They are no failure, even with FailOnPanic, because an operator with such a panic may work.
func TestOtherPanicIsAWarning(t *testing.T) {
	for format, newLogger := range loggers {
		t.Run(format, func(t *testing.T) {
			log := newLog(t, Options{Dir: testModuleDir, FailOnPanic: true})
			logger := newLogger(log.NewProcess())

			panicInWebhook(t, logger)
			panicInWebhook(t, logger)

			warnings := log.PanicWarnings()
			expect.Equal(t, "number of warnings", strings.Count(warnings, "\n"), 1)
			expect.Contains(t, "place in the warning", warnings, "operatortest/internal/operatorlog/recovered_test.go:")
			expect.Contains(t, "value in the warning", warnings, "cannot parse 'much'")
		})
	}
}
