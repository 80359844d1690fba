// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cluster_test

import (
	"context"
	"net/http"
	"net/http/httptest"
	"sync"
	"sync/atomic"
	"testing"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/reconcile"
	"github.com/wherry-dev/wherry/examples/guides/outside"
	"github.com/wherry-dev/wherry/examples/guides/v1alpha1"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

// queueService is a fake of the service at which outside.SiteReconciler keeps a queue for each Site.
type queueService struct {
	url    string
	queues sync.Map // by name
}

func startQueueService(t *testing.T) *queueService {
	s := &queueService{}
	mux := http.NewServeMux()
	mux.HandleFunc("PUT /queues/{name}", func(_ http.ResponseWriter, r *http.Request) { s.queues.Store(r.PathValue("name"), true) })
	mux.HandleFunc("DELETE /queues/{name}", func(_ http.ResponseWriter, r *http.Request) { s.queues.Delete(r.PathValue("name")) })

	server := httptest.NewServer(mux)
	t.Cleanup(server.Close)
	s.url = server.URL
	return s
}

func (s *queueService) hasQueueOf(site *v1alpha1.Site) bool {
	_, exists := s.queues.Load("test." + site.Namespace + "." + site.Name)
	return exists
}

// secretRequirer stands for a user who adds a Secret to the example: with each Site, it also reads
// the Secret "login". Its error for a missing Secret is terminal, so no retry can end the wait.
type secretRequirer struct {
	client.Client
	hasMissedSecret atomic.Bool
}

func (r *secretRequirer) Get(ctx context.Context, key client.ObjectKey, obj client.Object, opts ...client.GetOption) error {
	if _, isSite := obj.(*v1alpha1.Site); isSite {
		err := r.Client.Get(ctx, client.ObjectKey{Namespace: key.Namespace, Name: "login"}, &corev1.Secret{})
		if apierrors.IsNotFound(err) {
			r.hasMissedSecret.Store(true)
			return reconcile.TerminalError(nil)
		}
		if err != nil {
			return err
		}
	}
	return r.Client.Get(ctx, key, obj, opts...)
}

// The other guides rely on TrackReads to end the wait for a Secret, so that must work in the
// reconciler of docs/outside.md too.
func TestGuideOutsideNoticesASecret(t *testing.T) {
	f := newSiteFixture(t)
	service := startQueueService(t)
	mgr := f.startManager()
	requirer := &secretRequirer{Client: mgr.GetClient()}
	r := &outside.SiteReconciler{Client: requirer, QueueURL: service.url, Cluster: "test"}
	harness.Must(t, r.SetupWithManager(mgr))
	harness.Within(t, harness.Timeout, "a reconcile misses the Secret", requirer.hasMissedSecret.Load)

	create(t, &corev1.Secret{ObjectMeta: f.objectMeta("login")})

	f.awaitCondition("Ready", "Reconciled")
	expect.Equal(t, "the queue exists", service.hasQueueOf(f.site), true)
}
