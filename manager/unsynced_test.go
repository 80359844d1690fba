// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package manager

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/servertest"
	"github.com/wherry-dev/wherry/internal/expect"
	metricsserver "github.com/wherry-dev/wherry/manager/metrics/server"
)

// The election begins only when all indexed kinds are cached, which a missing permission prevents.
// Until then, the gauge leader_election_master_status must exist with the value 0, because the
// alert OperatorHasNoLeader depends on it.
func TestNoLeaderIsReportedWhileAnIndexedKindIsForbidden(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const electionID = "unsynced"
		leaderGauge := func() float64 { return status(t, electionID) }
		server := servertest.New()
		forbiddenErr := apierrors.NewForbidden(corev1.Resource("pods"), "", errors.New("the role lacks list"))
		server.Refuse("pods", forbiddenErr)

		scheme := runtime.NewScheme()
		must(t, corev1.AddToScheme(scheme))
		mgr, err := New(server.Config(), Options{
			Scheme:                  scheme,
			Metrics:                 metricsserver.Options{BindAddress: "0"},
			LeaderElection:          true,
			LeaderElectionID:        electionID,
			LeaderElectionNamespace: "default",
		})
		must(t, err)
		noValues := func(client.Object) []string { return nil }
		must(t, mgr.GetFieldIndexer().IndexField(t.Context(), &corev1.Pod{}, "node", noValues))

		stop := start(t, mgr)
		defer func() { expect.ErrorIs(t, "Start", stop(), nil) }()
		time.Sleep(time.Hour)
		expect.Equal(t, "gauge while Pods are forbidden", leaderGauge(), 0)

		server.Refuse("pods", nil)
		time.Sleep(2 * time.Minute) // enough for the cache to retry
		expect.Equal(t, "gauge after Pods are allowed", leaderGauge(), 1)
	})
}
