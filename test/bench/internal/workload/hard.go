// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package workload

import (
	"fmt"
	"math/rand/v2"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// These constants size the benchmark's "hard cases" table. They are shared by programs/busy and the
// server that replays objects to it.
const (
	// Dashboards is the number of large ConfigMaps.
	Dashboards = 300
	// Tenants is the number of namespaces that the cache watches individually.
	Tenants = 60
	// AppsPerTenant is the number of Apps in each of those namespaces.
	AppsPerTenant = 20
	// PodsPerNode is the number of pods on a node. One of them is pending.
	PodsPerNode = 50
	// MarkedOnNode is the number of pods on node 0 that have the label Marked.
	MarkedOnNode = 10
)

// Marked is a label that many pods carry, though only a few of those are on node 0.
const Marked = "marked"

// dashboardSize is the length of a dashboard's text.
const dashboardSize = 200_000

// TenantName returns the name of namespace i.
func TenantName(i int) string { return fmt.Sprint("tenant-", i) }

// NodeName returns the name of node i.
func NodeName(i int) string { return fmt.Sprint("node-", i) }

// DashboardName returns the name of large ConfigMap i in the default namespace.
func DashboardName(i int) string { return fmt.Sprint("dashboard-", i) }

// NewDashboard returns large ConfigMap i. Its text is partly random, so that it doesn't compress to
// almost nothing.
func NewDashboard(i int) *corev1.ConfigMap {
	const panel = `{"title": "panel %d", "query": "sum(rate(requests_%x[5m]))", "width": %d},` + "\n"

	var text strings.Builder
	numbers := rand.New(rand.NewPCG(1, uint64(i)))
	for text.Len() < dashboardSize {
		fmt.Fprintf(&text, panel, numbers.IntN(999), numbers.Uint32(), numbers.IntN(24))
	}

	return &corev1.ConfigMap{
		ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: DashboardName(i), ResourceVersion: "1"},
		Data:       map[string]string{"dashboard.json": text.String()},
	}
}
