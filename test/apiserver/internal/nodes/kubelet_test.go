// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package nodes

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"

	core "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/informers"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/cache"
)

// notFoundClient returns a client whose requests all fail with NotFound and this message.
func notFoundClient(t *testing.T, message string) kubernetes.Interface {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		w.WriteHeader(http.StatusNotFound)
		_, _ = fmt.Fprintf(w, `{"apiVersion":"v1","kind":"Status","status":"Failure","code":404,"reason":"NotFound","message":%q}`, message)
	}))
	t.Cleanup(server.Close)
	return kubernetes.NewForConfigOrDie(&rest.Config{Host: server.URL})
}

// After a webhook's NotFound, the object still exists, and no event would lead to another attempt.
func TestDeniedWriteIsRetried(t *testing.T) {
	for name, tc := range map[string]struct {
		message     string
		wantRetries int
	}{
		"gone":   {message: `nodes "a" not found`},
		"denied": {message: `admission webhook "pools.example.com" denied the request: pool not found`, wantRetries: 1},
	} {
		t.Run(name, func(t *testing.T) {
			c := notFoundClient(t, tc.message)
			kubelets, err := New(c, c, informers.NewSharedInformerFactory(c, 0))
			if err != nil {
				t.Fatal(err)
			}
			defer kubelets.queue.ShutDown()
			node := &core.Node{ObjectMeta: metav1.ObjectMeta{Name: "a"}}
			if err := kubelets.nodes.GetStore().Add(node); err != nil {
				t.Fatal(err)
			}

			kubelets.handle(t.Context(), cache.MetaObjectToName(node))

			if got := kubelets.queue.NumRequeues(cache.MetaObjectToName(node)); got != tc.wantRetries {
				t.Errorf("got %d retries, want %d", got, tc.wantRetries)
			}
		})
	}
}
