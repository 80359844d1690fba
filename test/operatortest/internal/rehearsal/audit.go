// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package rehearsal

import (
	"context"
	"fmt"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/test/internal/deadline"
)

// auditBufferFlags make the API server queue its audit events. While a debugger pauses the test,
// nobody reads them. Without a queue, the operator's writes would then block, and it would lose its
// lease. The queue lasts for an hour at 25 writes a second.
var auditBufferFlags = []string{
	"--apiserver-flag=audit-log-mode=batch",
	"--apiserver-flag=audit-log-batch-buffer-size=100000",
}

// auditMarker names a Namespace that does not exist. A request for it shows up in the audit log.
const auditMarker = "wherry-end-of-audit-log"

// flushAuditLog waits until the audit events of all finished requests have been handled.
func (r *Rehearsal) flushAuditLog() {
	if r.admin == nil {
		return // the server has not started
	}

	ctx, cancel := deadline.WithGrace(context.Background(), timeout)
	defer cancel()

	// The queue keeps its order, so this request's event comes last.
	r.auditFlushed.Store(false)
	err := client.IgnoreNotFound(r.admin.Get(ctx, client.ObjectKey{Name: auditMarker}, &corev1.Namespace{}))
	for err == nil && !r.auditFlushed.Load() {
		time.Sleep(time.Millisecond) // the event is usually on its way
		err = ctx.Err()
	}
	if err != nil {
		_, _ = fmt.Fprintf(r.options.Log, "The operator's last writes may not have been checked for permissions: %v\n", err)
	}
}
