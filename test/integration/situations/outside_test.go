// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package situations_test

import (
	"net/http"
	"net/http/httptest"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/examples/guides/outside"
)

// Each Site has a queue at a service outside the cluster. A finalizer deletes it.
var outsideRow = row{
	name:    "outside",
	sources: []string{"examples/guides/outside/outside.go"},
	setUp: func(f *fixture, mgr ctrl.Manager) error {
		r := &outside.SiteReconciler{Client: mgr.GetClient(), QueueURL: f.serveQueues(), Cluster: "test"}
		return r.SetupWithManager(mgr)
	},

	object: site,
	checkWorks: func(f *fixture, name string) error {
		return checkEqual("the queue exists", f.hasQueue(name), true)
	},
	checkCleanedUp: func(f *fixture, name string) error {
		return checkEqual("the queue exists", f.hasQueue(name), false)
	},

	malformed:      []string{`{kind: Site, metadata: {name: no-spec}}`},
	insteadOfUsual: testsBySituation{edit: lostQueueDoesNotBlockDeletion},
}

func lostQueueDoesNotBlockDeletion(f *fixture) {
	f.deploy()
	f.stopOperator()
	f.must(f.live.Delete(f.Context(), f.validObject("one")))
	f.queues.Clear()

	f.startOperator()

	f.eventually("the Site is gone", func() error {
		err := f.live.Get(f.Context(), client.ObjectKey{Namespace: f.namespace, Name: "one"}, f.validObject("one"))
		return checkEqual("the Site is not found", apierrors.IsNotFound(err), true)
	})
}

// serveQueues starts a fake queue service, and returns its URL.
func (f *fixture) serveQueues() string {
	mux := http.NewServeMux()
	mux.HandleFunc("PUT /queues/{name}", func(_ http.ResponseWriter, r *http.Request) {
		f.queues.Store(r.PathValue("name"), true)
	})
	mux.HandleFunc("DELETE /queues/{name}", func(w http.ResponseWriter, r *http.Request) {
		if _, existed := f.queues.LoadAndDelete(r.PathValue("name")); !existed {
			http.NotFound(w, r)
		}
	})

	server := httptest.NewServer(mux)
	f.Cleanup(server.Close)
	return server.URL
}

func (f *fixture) hasQueue(siteName string) bool {
	_, exists := f.queues.Load("test." + f.namespace + "." + siteName)
	return exists
}
