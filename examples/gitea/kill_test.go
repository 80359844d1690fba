// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"sync"
	"testing"
	"time"

	"github.com/wherry-dev/wherry/client"
)

var (
	seed   = flag.Uint64("seed", 1, "chooses the moments at which TestKills kills the operator")
	rounds = flag.Int("rounds", 2, "how many times TestKills creates, changes and deletes its objects")
)

// A killer kills the operator around its writes to Gitea, because that is when a crash can do harm.
type killer struct {
	mu     sync.Mutex
	random *rand.Rand
	kills  int
	budget int // how many more kills are allowed, so that the operator can finish
	err    error
}

// intercept chooses one of four moments: before Gitea gets a write, before the operator gets the
// response, up to 50 ms later while it stores the result, or never.
func (k *killer) intercept(w http.ResponseWriter, req *http.Request, forward func(http.ResponseWriter)) {
	if req.Method == http.MethodGet {
		forward(w)
		return
	}
	k.mu.Lock()
	defer k.mu.Unlock()

	switch moment := k.random.IntN(4); {
	case moment == 0 || k.budget == 0 || req.Context().Err() != nil:
		forward(w)
		return
	case moment == 1:
	case moment == 2:
		forward(httptest.NewRecorder())
	default:
		forward(w)
		_ = http.NewResponseController(w).Flush()
		time.Sleep(time.Duration(k.random.Int64N(int64(50 * time.Millisecond))))
	}
	killOperator()
	k.kills, k.budget, k.err = k.kills+1, k.budget-1, errors.Join(k.err, startOperator())
}

// allow sets the budget, once a kill that is under way has ended.
func (k *killer) allow(kills int) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.budget = kills
}

// However the operator is killed, each object gets exactly one resource and a secret that works, and
// leaves nothing behind. Gitea allows applications with equal names, so it would not hide a duplicate.
// The test is not parallel, because all tests share the operator.
func TestKills(t *testing.T) {
	k := &killer{random: rand.New(rand.NewPCG(*seed, 0))}
	for round := range *rounds {
		t.Run(fmt.Sprint("round ", round), func(t *testing.T) {
			f := newFixture(t)
			f.setInterceptor(k.intercept)
			defer k.allow(0)
			objects := []client.Object{f.org, f.team, f.app}

			k.allow(5)
			f.deploy(objects...)
			f.must(f.checkGiteaHas("shop", "shop/developers", "app wiki"), f.checkSecretWorks())

			k.allow(3)
			f.patch(f.org, `{"spec":{"name":"store-%s"}}`, f.namespace)
			f.patch(f.team, `{"spec":{"name":"writers"}}`)
			f.patch(f.app, `{"spec":{"redirectURIs":["https://wiki.example.com/second"]}}`)
			for _, obj := range objects {
				f.awaitReason(obj, "Reconciled")
			}
			f.must(f.checkGiteaHas("store", "store/writers", "app wiki"), f.checkSecretWorks())

			k.allow(3)
			f.remove(f.team, f.app)
			f.must(f.checkGiteaHas("store"))
			f.remove(f.org, f.token)
			f.must(f.checkGiteaHas())
		})
	}

	t.Logf("killed the operator %d times with -seed=%d", k.kills, *seed)
	if k.err != nil || k.kills == 0 {
		t.Errorf("got %d kills and the error %v, want some kills and no error", k.kills, k.err)
	}
}
