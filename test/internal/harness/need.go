// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package harness

import (
	"os"
	"strconv"
	"testing"
)

// A Feature is something that the embedded server has and a stock kube-apiserver lacks.
type Feature string

// The features that a test can need.
const (
	Cluster             Feature = "the scheduler, controllers and nodes"
	Collector           Feature = "the garbage collector"
	NamespaceController Feature = "the namespace controller"
	Snapshots           Feature = "the snapshots"
)

// Need skips the test on a stock server, and names the feature as the reason.
func Need(t testing.TB, feature Feature) {
	t.Helper()
	if IsStock() {
		t.Skipf("needs %s of the embedded server", feature)
	}
}

// NeedKubernetes skips the test on a stock server that is older than 1.minor, the first version that
// has the named feature.
func NeedKubernetes(t testing.TB, minor int, feature string) {
	t.Helper()
	if IsStock() && StockMinor() < minor {
		t.Skipf("needs Kubernetes 1.%d for %s", minor, feature)
	}
}

// IsStock reports whether the tests run on a stock kube-apiserver, as in make test-stock.
func IsStock() bool { return StockMinor() != 0 }

// StockMinor returns the minor version of the stock server, such as 29 for Kubernetes 1.29. It
// returns 0 if the tests run on the embedded server.
func StockMinor() int {
	minor, _ := strconv.Atoi(os.Getenv("WHERRY_STOCK_MINOR")) // unset except in make test-stock
	return minor
}
