// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package fault_test

import (
	"context"
	"database/sql"

	"github.com/wherry-dev/wherry/manager"
	"github.com/wherry-dev/wherry/test/fault"
)

// executor is what a reconciler needs of its database.
type executor interface {
	Exec(ctx context.Context, query string) (sql.Result, error)
}

// faulty is the executor that the reconciler gets in a test. docs/faults.md links to it.
type faulty struct {
	mgr  manager.Manager
	next executor
}

var _ executor = faulty{}

func (f faulty) Exec(ctx context.Context, query string) (sql.Result, error) {
	return fault.Call(ctx, f.mgr, "Exec", func(ctx context.Context) (sql.Result, error) { return f.next.Exec(ctx, query) })
}
