// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package readiness_test

import (
	"testing"

	"github.com/wherry-dev/wherry/internal/expect"
)

// A PVC whose request was raised is not ready until its volume has grown, however long nothing happens.
func TestRaisedRequestIsNotReady(t *testing.T) {
	const wants2Gi, has1Gi = "resources: {requests: {storage: 2Gi}}", "phase: Bound, capacity: {storage: 1Gi}, "
	checkReadiness(t, pvcKind, noNamespace, readinessCases{
		"nobody resizes": {
			spec: wants2Gi, status: has1Gi,
			want: notReady("its volume has 1Gi instead of 2Gi: its expansion has not begun; if that lasts, its events say why"),
		},
		"just created":    {spec: wants2Gi, status: "phase: Pending", want: isReady},
		"grown":           {spec: wants2Gi, status: "capacity: {storage: 2Gi}", want: isReady},
		"waits for a pod": {spec: wants2Gi, status: has1Gi + conditionsYAML("FileSystemResizePending=True"), want: isReady},
	})

	expect.Equal(t, "effect", effectOnOwner(objectAtGeneration2(t, pvcKind, wants2Gi, has1Gi)), ownerPrunes)
}
