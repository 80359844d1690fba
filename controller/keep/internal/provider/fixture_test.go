// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package provider_test

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/controller/keep/internal/keeptest"
	"github.com/wherry-dev/wherry/controller/reconcile"
	"github.com/wherry-dev/wherry/internal/expect"
)

// sleepPastCreateWait advances the clock to where External trusts a lookup that finds nothing.
func sleepPastCreateWait() { time.Sleep(keeptest.CreateWait + time.Second) }

// providerFixture is a fake DNS provider, and a Site that manages one record there with External.
// Use it in a synctest bubble.
type providerFixture struct {
	t        *testing.T
	client   client.Client
	site     *keeptest.Site
	external keep.External[string]

	recordVisible        bool // whether a lookup finds the record
	asynchronous         bool // requests take effect only when the test sets recordVisible
	findErr, createErr   error
	creations, deletions int // the requests so far, including failed ones
}

func newProviderFixture(t *testing.T) *providerFixture {
	p := &providerFixture{t: t}
	p.client, p.site = keeptest.NewSite()
	p.external = keep.External[string]{
		Condition:   "RecordCreated",
		NoPlace:     true,
		NoCluster:   true,
		Find:        p.findRecord,
		CreateWait:  keeptest.CreateWait,
		DidNothing:  func(err error) bool { return errors.Is(err, keeptest.ErrRateLimit) },
		NeedsPerson: func(err error) bool { return errors.Is(err, keeptest.ErrBadToken) },
	}
	return p
}

func (p *providerFixture) findRecord() (*string, error) {
	if !p.recordVisible || p.findErr != nil {
		return nil, p.findErr
	}
	return new("record"), nil
}

// createRecord also checks that External has stored its intent, so that a crash would leave a
// trace.
func (p *providerFixture) createRecord() error {
	stored := keeptest.SiteNamed(p.site.Name)
	keeptest.Reload(p.t, p.client, stored)
	if !meta.IsStatusConditionPresentAndEqual(stored.Status.Conditions, "RecordCreated", "Unknown") {
		p.t.Errorf("at the creation, got %+v, want RecordCreated=Unknown", stored.Status.Conditions)
	}

	p.creations++
	p.recordVisible = p.createErr == nil && !p.asynchronous
	return p.createErr
}

func (p *providerFixture) deleteRecord(*string) error {
	p.deletions++
	p.recordVisible = p.asynchronous
	return nil
}

// These types label the expected total of requests in calls of wantEnsure and wantDelete.
type (
	totalCreations int
	totalDeletions int
)

// wantEnsure runs a reconcile that calls Ensure, and checks the reason of the Ready condition.
func (p *providerFixture) wantEnsure(reason string, want totalCreations) reconcile.Result {
	p.t.Helper()
	result := p.wantReconcile(reason, func(ctx context.Context, site *keeptest.Site) (reconcile.Result, error) {
		record, err := p.external.Ensure(ctx, p.client, site, p.createRecord)
		expect.Equal(p.t, fmt.Sprintf("Ensure returns a record (error: %v)", err), record != nil, err == nil)
		return reconcile.Result{}, err
	})
	expect.Equal(p.t, "creations so far", p.creations, int(want))
	return result
}

// wantDelete is like wantEnsure for Delete. It asks for a long delay, which a poll must shorten.
func (p *providerFixture) wantDelete(reason string, want totalDeletions) reconcile.Result {
	p.t.Helper()
	result := p.wantReconcile(reason, func(ctx context.Context, site *keeptest.Site) (reconcile.Result, error) {
		err := p.external.Delete(ctx, p.client, site, p.deleteRecord)
		return reconcile.Result{RequeueAfter: time.Hour}, err
	})
	expect.Equal(p.t, "deletions so far", p.deletions, int(want))
	return result
}

func (p *providerFixture) wantReconcile(reason string, work keeptest.SiteWork) reconcile.Result {
	p.t.Helper()
	keeptest.Reload(p.t, p.client, p.site)

	result, err := keep.Status(p.t.Context(), p.client, p.site, work)

	if ready := keeptest.ReadyCondition(p.site); ready.Reason != reason {
		p.t.Errorf("got the reason %s, want %s (message %q, error %v)", ready.Reason, reason, ready.Message, err)
	}
	return result
}
