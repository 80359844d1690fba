// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package manager

import (
	"context"

	"github.com/wherry-dev/wherry/cache"
	metricsserver "github.com/wherry-dev/wherry/manager/metrics/server"
	"github.com/wherry-dev/wherry/webhook"
)

// stage is a step in the start of a manager. All runnables of a stage start
// together.
type stage int

const (
	stageHTTP stage = iota
	stageWebhooks
	stageConversions
	stageCaches
	stageOthers
	stageWarmup
	stageElected
	stageCount

	// stageLease has no runnables. Stopping it ends the leadership.
	stageLease stage = -1
)

// startOrder is the order in which the stages start. Each stage waits until the
// one before it is ready, and the last one for leadership.
//
// Health probes come first, so that a process with a slow cache is not
// restarted. Webhooks come before caches, because listing a kind can require
// our own conversion webhook.
var startOrder = []stage{stageHTTP, stageWebhooks, stageConversions, stageCaches, stageOthers, stageWarmup, stageElected}

// stopOrder is the order in which the stages stop; those in one row stop
// together. It is not the reverse of startOrder. Probes and metrics are
// available until the end. The lease is released before the caches stop,
// because another replica waits for it, and because the event recorder stops
// with the caches. Conversions are restored before that, because without the
// lease the fence refuses all writes.
var stopOrder = [][]stage{{stageWarmup, stageOthers}, {stageElected}, {stageConversions}, {stageLease}, {stageCaches}, {stageWebhooks}, {stageHTTP}}

// stageRules define which runnables belong to a stage; the first match is used.
// ready, if set, blocks until a started runnable can be used or ctx ends.
var stageRules = [stageCount]struct {
	name  string
	takes func(Runnable) bool
	ready func(ctx context.Context, r Runnable) error
}{
	stageHTTP:        {name: "HTTP servers", takes: isHTTPServer},
	stageWebhooks:    {name: "webhooks", takes: isWebhookServer, ready: waitForConversions},
	stageConversions: {name: "conversions", takes: isConversionInstaller, ready: waitForConversions},
	stageCaches:      {name: "caches", takes: hasCache, ready: waitForCache},
	stageOthers:      {name: "others", takes: runsOnEveryReplica},
	stageWarmup:      {name: "warm-up", takes: isWarmup},
	stageElected:     {name: "leader", takes: func(Runnable) bool { return true }},
}

func stageOf(r Runnable) stage {
	for s, rule := range stageRules {
		if rule.takes(r) {
			return stage(s)
		}
	}
	return stageElected
}

// isHTTPServer recognizes Server and metrics servers.
func isHTTPServer(r Runnable) bool {
	switch r.(type) {
	case *Server, metricsserver.Server:
		return runsOnEveryReplica(r)
	}
	return false
}

func isWebhookServer(r Runnable) bool {
	_, ok := r.(webhook.Server)
	return ok
}

// conversionInstaller tells the API server to use our conversion webhooks.
// local.Conversions and the server of package certs implement it.
type conversionInstaller interface {
	WaitForConversions(ctx context.Context) bool
}

func isConversionInstaller(r Runnable) bool {
	_, ok := r.(conversionInstaller)
	return ok
}

func waitForConversions(ctx context.Context, r Runnable) error {
	if c, ok := r.(conversionInstaller); ok && !c.WaitForConversions(ctx) {
		return context.Cause(ctx)
	}
	return nil
}

// cacheProvider is implemented by clusters.
type cacheProvider interface{ GetCache() cache.Cache }

// hasCache matches clusters and caches that the user created.
func hasCache(r Runnable) bool {
	if _, ok := r.(cacheProvider); ok {
		return true
	}
	_, ok := r.(cache.Cache)
	return ok && !asksForLeadership(r)
}

// waitForCache waits only for clusters. A runnable that uses another cache must
// wait for it itself.
func waitForCache(ctx context.Context, r Runnable) error {
	if c, ok := r.(cacheProvider); ok && !c.GetCache().WaitForCacheSync(ctx) {
		return context.Cause(ctx)
	}
	return nil
}

func runsOnEveryReplica(r Runnable) bool {
	l, ok := r.(LeaderElectionRunnable)
	return ok && !isWarmup(r) && !l.NeedLeaderElection()
}

func asksForLeadership(r Runnable) bool {
	l, ok := r.(LeaderElectionRunnable)
	return ok && l.NeedLeaderElection()
}

func isWarmup(r Runnable) bool {
	_, ok := r.(warmup)
	return ok
}
