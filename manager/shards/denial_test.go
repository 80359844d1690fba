// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package shards

import (
	"net/http"
	"testing"

	coordinationv1 "k8s.io/api/coordination/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/client/servertest"
	"github.com/wherry-dev/wherry/internal/expect"
)

// A webhook can deny a deletion with status 404. The lease then still exists.
func TestDeniedDeletionOfALeaseIsAnError(t *testing.T) {
	tests := map[string]struct {
		message string
		wantErr bool
	}{
		"gone":   {message: `leases.coordination.k8s.io "other" not found`},
		"denied": {message: `admission webhook "a.example.com" denied the request: secrets "s" not found`, wantErr: true},
	}
	for name, tc := range tests {
		runWithLeases(t, name, func(f leaseFixture) {
			f.server.Intercept(func(*servertest.Request, func() (*http.Response, error)) (*http.Response, error) {
				return nil, servertest.Failure(http.StatusNotFound, metav1.StatusReasonNotFound, tc.message)
			})

			releaseErr := f.leases.release(f.Context())
			_, removeErr := f.leases.remove(f.Context(), []*coordinationv1.Lease{f.storedLease("other")})

			expect.Equal(f, "deleting the replica's own lease fails", releaseErr != nil, tc.wantErr)
			expect.Equal(f, "deleting an expired lease fails", removeErr != nil, tc.wantErr)
		})
	}
}
