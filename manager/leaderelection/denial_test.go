// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package leaderelection_test

import (
	"context"
	"net/http"
	"testing"
	"time"

	"github.com/go-logr/logr"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/client/servertest"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/manager/leaderelection"
	"github.com/wherry-dev/wherry/manager/leaderelection/fake"
)

// notFoundLock answers each update with status 404.
type notFoundLock struct {
	leaderelection.Lock
	message string
}

func (l notFoundLock) Update(context.Context, leaderelection.Record) error {
	return servertest.Failure(http.StatusNotFound, metav1.StatusReasonNotFound, l.message)
}

// A webhook can deny an update with status 404. The lease is then still held.
func TestDeniedReleaseIsAnError(t *testing.T) {
	timing := leaderelection.Timing{LeaseDuration: time.Hour, RenewDeadline: time.Minute, RetryPeriod: time.Second}
	tests := map[string]struct {
		message string
		wantErr bool
	}{
		"gone":   {message: `leases.coordination.k8s.io "x" not found`},
		"denied": {message: `admission webhook "a.example.com" denied the request: secrets "s" not found`, wantErr: true},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			lock := notFoundLock{Lock: (&fake.Board{}).Lock("a"), message: tc.message}
			expect.ErrorIs(t, "Create", lock.Create(t.Context(), leaderelection.Record{HolderIdentity: "a"}), nil)
			elector, err := leaderelection.NewElector(lock, timing, logr.Discard())
			if err != nil {
				t.Fatal(err)
			}

			err = elector.Release(t.Context())

			expect.Equal(t, "Release fails", err != nil, tc.wantErr)
		})
	}
}
