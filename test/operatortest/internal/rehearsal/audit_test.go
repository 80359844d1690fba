// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package rehearsal

import (
	"context"
	"fmt"
	"strings"
	"testing"

	coordinationv1 "k8s.io/api/coordination/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

// While a debugger pauses a test, nobody reads the audit log. The operator's writes must go on, and
// Stop must still see the last of them.
func TestWritesGoOnWhileTheAuditLogIsNotRead(t *testing.T) {
	t.Parallel()
	rehearsal := startExample(t, renderExample(t))
	operator := newOperatorClient(t, rehearsal)
	harness.Must(t, rehearsal.StopOperator()) // Stop then leaves the reader no time to catch up.
	ctx, cancel := context.WithTimeout(t.Context(), harness.Timeout)
	defer cancel()
	write := func(name string, owners ...metav1.OwnerReference) {
		lease := &coordinationv1.Lease{ObjectMeta: metav1.ObjectMeta{
			Namespace:       rehearsal.project.Pod.Namespace,
			Name:            name,
			OwnerReferences: owners,
			Annotations:     map[string]string{"larger-than-a-pipe": strings.Repeat("x", 200_000)},
		}}
		expect.ErrorIs(t, "write "+name, operator.Create(ctx, lease), nil)
	}

	resume := make(chan struct{})
	rehearsal.flushAuditLog()
	rehearsal.admin = pausedMapper{Client: rehearsal.admin, resume: resume} // The reader blocks at the next event.
	for i := range 20 {
		write(fmt.Sprint("filler-", i))
	}
	write("last", metav1.OwnerReference{APIVersion: "v1", Kind: "Secret", Name: "a", UID: "owner", BlockOwnerDeletion: new(true)})
	close(resume)
	harness.Must(t, rehearsal.Stop())

	expect.Contains(t, "warning about the last write", rehearsal.OwnerWarning().String(), "secrets/finalizers")
}

// A pausedMapper blocks each caller of RESTMapper until resume is closed.
type pausedMapper struct {
	client.Client
	resume chan struct{}
}

func (c pausedMapper) RESTMapper() meta.RESTMapper {
	<-c.resume
	return c.Client.RESTMapper()
}
