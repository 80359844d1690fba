// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package status_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/controller/keep/internal/keeptest"
	"github.com/wherry-dev/wherry/internal/expect"
)

// test/integration/keep has the repairs that a real API server asks for.

// A repair does not end the pauses between writes that change only a message. Otherwise a message
// with a request ID would cause an endless loop with a program that undoes each repair.
func TestRepairKeepsThePausesOfMessages(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, site := keeptest.NewSite()
		keeptest.Must(t, keeptest.OnlyError(keeptest.StatusAfterError(t, c, site, keep.Waiting("Busy", "busy"))))
		writes := 0
		strict := withStatusWriteHook(c, func(context.Context) error {
			writes++
			if isRepaired := writes%2 == 0; isRepaired {
				return nil
			}
			return keeptest.InvalidFieldsError("is too short", "status.conditions[2].reason")
		})

		var pauses []time.Duration
		for requestID := range 4 {
			site.Status.Conditions = append(site.Status.Conditions[:2], metav1.Condition{Type: "Available", Status: "True"})
			keeptest.Must(t, c.Status().Update(t.Context(), site))

			result, err := keeptest.StatusAfterError(t, strict, site, keep.Waiting("Busy", "request %d", requestID))

			keeptest.Must(t, err)
			pauses = append(pauses, result.RequeueAfter)
		}

		expect.Equal(t, "pauses", pauses, []time.Duration{0, 0, 0, time.Second})
		expect.Equal(t, "writes", writes, 6)
	})
}

// A rejection that no repair can help is returned without a second write.
func TestRejectionsThatAreNotRepaired(t *testing.T) {
	paths := map[string]string{
		"a condition that a webhook has added": "status.conditions[7].reason",
		"a whole condition":                    "status.conditions[0]",
		"another list":                         "status.parents[0].conditions[0].reason",
		"a message within the usual limit":     "status.conditions[0].message",
	}
	for name, path := range paths {
		t.Run(name, func(t *testing.T) {
			c, site := keeptest.NewSite()
			keeptest.Reload(t, c, site)
			site.Status.Conditions = []metav1.Condition{{Type: "Available", Status: "True"}}
			keeptest.Must(t, c.Status().Update(t.Context(), site))
			invalidErr := keeptest.InvalidFieldsError("is not allowed", path)
			writes := 0
			strict := withStatusWriteHook(c, func(context.Context) error {
				writes++
				return invalidErr
			})

			_, err := keeptest.StatusAfterError(t, strict, site, nil)

			expect.ErrorIs(t, "Status", err, invalidErr)
			expect.Equal(t, "writes", writes, 1)
		})
	}
}
