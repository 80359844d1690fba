// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cluster_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/tools/record"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/servertest"
	"github.com/wherry-dev/wherry/cluster"
)

func TestEventBroadcasterGetsCoreEventsAndSendsItsOwn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var seen []string
		s, broadcaster := servertest.New(), record.NewBroadcaster()
		defer broadcaster.Shutdown()
		broadcaster.StartEventWatcher(func(e *corev1.Event) { seen = append(seen, e.Source.Component) })
		var stored atomic.Int32
		s.Intercept(func(r *servertest.Request, serve func() (*http.Response, error)) (*http.Response, error) {
			time.Sleep(time.Second)
			if r.HTTP.Context().Err() == nil {
				stored.Add(1)
			}
			return serve()
		})
		c, err := cluster.New(s.Config(), withServer(s), func(o *cluster.Options) { o.EventBroadcaster = broadcaster })
		must(t, err)
		ctx, cancel := context.WithCancel(t.Context())
		ended := make(chan error)
		go func() { ended <- c.Start(ctx) }()
		direct := broadcaster.NewRecorder(nil, corev1.EventSource{Component: "direct"})
		for _, events := range []record.EventRecorder{direct, c.GetEventRecorderFor("web")} {
			time.Sleep(time.Minute)
			events.Event(&corev1.ObjectReference{Kind: "Pod", Namespace: "a", Name: "p"}, corev1.EventTypeNormal, "R", "m")
		}
		synctest.Wait()
		cancel() // the second event is on its way
		must(t, <-ended)
		time.Sleep(time.Minute)
		if fmt.Sprint(seen) != "[direct web]" || stored.Load() != 2 {
			t.Errorf("the broadcaster has seen %q, and the server %d events; want both events in both", seen, stored.Load())
		}
	})
}

// gatedCache has only the older of the two interfaces by which a cache hears of writes.
type gatedCache struct{ hiddenCache }

func (gatedCache) Begin(ctx context.Context, _ client.Write) (context.Context, func(client.Outcome), error) {
	return ctx, nil, errors.ErrUnsupported
}

func TestWriteGateIsToldOfWrites(t *testing.T) {
	c, err := cluster.New(servertest.New().Config(), func(o *cluster.Options) {
		o.Client.Cache = &client.CacheOptions{Reader: gatedCache{}}
	})
	must(t, err)
	err = c.GetClient().Create(t.Context(), &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: "n"}})
	if !errors.Is(err, errors.ErrUnsupported) {
		t.Errorf("got %v, want the refusal of the gate", err)
	}
}
