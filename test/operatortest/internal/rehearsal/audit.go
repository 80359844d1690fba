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
	"github.com/wherry-dev/wherry/test/operatortest/internal/audit"
)

// flushAuditLog waits until the audit events of all finished requests have been handled.
func (r *Rehearsal) flushAuditLog() {
	if r.admin == nil {
		return // the server has not started
	}

	ctx, cancel := deadline.WithGrace(context.Background(), timeout)
	defer cancel()

	// Send a marker request. The queue preserves order, so its event arrives after all earlier ones.
	r.auditFlushed.Store(false)
	err := client.IgnoreNotFound(r.admin.Get(ctx, client.ObjectKey{Name: audit.Marker}, &corev1.Namespace{}))
	for err == nil && !r.auditFlushed.Load() {
		time.Sleep(time.Millisecond) // the event is usually on its way
		err = ctx.Err()
	}
	if err != nil {
		_, _ = fmt.Fprintf(r.options.Log, "The operator's last writes may not have been checked for permissions: %v\n", err)
	}
}

// noteEvent forwards an audit event to its consumers. r.admin is always set by then, because only
// the operator and flushAuditLog cause events.
func (r *Rehearsal) noteEvent(event audit.Event) {
	if event.ObjectRef.Name == audit.Marker {
		r.auditFlushed.Store(true)
		return
	}

	r.recorder.Note(event, r.admin.RESTMapper())
	r.permissions.Note(event, r.admin.RESTMapper())
}
