// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package manager

import (
	"encoding/json"
	"testing"
	"testing/synctest"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/client-go/rest"

	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/client/servertest"
	"github.com/wherry-dev/wherry/manager/debugpage"
	"github.com/wherry-dev/wherry/manager/leaderelection"
	"github.com/wherry-dev/wherry/manager/leaderelection/fake"
)

func TestDebugPageShowsAWrappedCache(t *testing.T) {
	type wrapper struct{ cache.Cache }
	o := newTestServer(0).options()
	o.NewCache = func(config *rest.Config, opts cache.Options) (cache.Cache, error) {
		inner, err := cache.New(config, opts)
		return wrapper{inner}, err
	}
	m, err := New(servertest.New().Config(), o)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := m.GetCache().GetInformer(t.Context(), &corev1.ConfigMap{}); err != nil {
		t.Fatal(err)
	}
	if shown := m.(*controllerManager).describe().Cache; len(shown) != 1 || shown[0].Kind != "ConfigMap" {
		t.Errorf("the page shows %+v, want the ConfigMaps", shown)
	}
}

func TestDebugPageShowsTheLeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, l, board := newTestServer(0), newMemListener(), &fake.Board{}
		board.Put(&leaderelection.Record{HolderIdentity: "other", LeaseDurationSeconds: 15})
		o := w.electionOptions()
		logger, logged := logTo()
		o.PprofBindAddress, o.listen, o.Logger, o.LeaderElectionResourceLockInterface = ":1", l.listen, logger, board.Lock("me")
		stop := start(t, w.newManager(t, o))
		for _, want := range []debugpage.Leader{{Identity: "other"}, {Identity: "me", Self: true}} {
			time.Sleep(10 * time.Second)
			_, body := l.get(t, debugpage.Path+"?format=json")
			var got debugpage.Overview
			err := json.Unmarshal([]byte(body), &got)
			if err != nil || got.Leader == nil || *got.Leader != want {
				t.Errorf("got %s and %v, want the leader %+v", body, err, want)
			}
		}
		must(t, stop())
		contains(t, logged(), "http://memory/debug/controllers/", "Became the leader")
	})
}
