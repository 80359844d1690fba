// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package external_test

import (
	"context"
	"testing"

	"k8s.io/apimachinery/pkg/api/meta"

	"github.com/wherry-dev/wherry/internal/expect"
)

// A SetStatus that assigns a whole new status must not erase what the Reconciler has recorded there.
func TestRebuiltStatusKeepsTheRecords(t *testing.T) {
	withDatabase(t, func(f *fixture, service *databaseService) {
		r := databaseReconciler(f)
		setStatus := r.SetStatus
		r.SetStatus = func(ctx context.Context, thing *Thing, db *Database) error {
			thing.Status = ThingStatus{}
			return setStatus(ctx, thing, db)
		}
		start(f, r)

		f.changeSlowly("POST /create")

		expect.Equal(f, "passwords sent", service.passwords, []string{"first"})
		expect.Equal(f, "Created", meta.IsStatusConditionTrue(f.thing.Status.Conditions, "Created"), true)
	})
}
