// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache_test

import (
	"fmt"
	"strings"
	"time"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/internal/expect"
)

// A cached read that follows a write may have to wait for the watch, or to ask the API server.
// The helpers in this file measure both. They need the fake clock of package synctest.

// cost is the time that a call takes, and the list requests that it sends to the server.
type cost struct {
	Wait time.Duration
	// Lists has the namespace, label selector and field selector of each request, for example
	// "namespace=a app=web metadata.name=m". All namespaces are written as "namespace=*".
	Lists []string
}

// noCost is the cost of a call that neither waits nor lists.
var noCost cost

const (
	// eventWait is how long a Get or a small List waits for the watch before it asks the server.
	eventWait = 100 * time.Millisecond
	// downloadWait is how long a large List waits before it downloads all objects.
	downloadWait = 5 * time.Second
)

// versionProbe is the entry in cost.Lists for a request that selects no object. The cache sends it
// to learn the server's current resourceVersion.
const versionProbe = "namespace=default metadata.name=wherry-version-probe"

// costOf runs call and returns its cost. It clears the server's record of earlier requests.
func (r *rig) costOf(call func()) cost {
	began := time.Now()
	summary := r.cost(call) // "<duration>; <first list>; <second list>"

	measured := cost{Wait: time.Since(began)}
	for _, list := range strings.Split(summary, "; ")[1:] {
		measured.Lists = append(measured.Lists, "namespace="+list)
	}
	return measured
}

// wantListAtCost checks the result and the cost of a cached List of ConfigMaps.
func (r *rig) wantListAtCost(wantKeys []string, wantCost cost, opts ...client.ListOption) {
	r.Helper()
	var gotKeys []string
	gotCost := r.costOf(func() { gotKeys = r.list(opts...) })

	expect.Equal(r.T, "cost of the List", gotCost, wantCost)
	expect.Equal(r.T, "listed keys", gotKeys, wantKeys)
}

// wantListFromMemory checks the result of a cached List, and that it neither waits nor asks the
// server.
func (r *rig) wantListFromMemory(wantKeys []string, opts ...client.ListOption) {
	r.Helper()
	const noWaitAndNoLists = "0s"
	r.wantList(fmt.Sprint(wantKeys), noWaitAndNoLists, opts...)
}
