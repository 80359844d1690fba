// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package combinations tries the rules of package keep together. It draws a few children with
// random rules, stages, sets and places, and changes them twice. The server runs without
// controllers, so that the embedded one and a stock one do the same.
//
// One case is the history that a seed generates. It runs with and without its rules, and there are
// no recorded results: what works without rules must work with them, and no retained child may be
// deleted. To add a child or a rule, extend candidates and weightedNames in generate_test.go. A
// subtest is named after its seed. To repeat seed 17, run this in the folder test:
//
//	go test ./integration/combinations -args -seed=17 -seeds=1
package combinations

import (
	"io"
	"os"
	"testing"

	"k8s.io/client-go/kubernetes/scheme"
	"k8s.io/client-go/rest"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/log/zap"
	"github.com/wherry-dev/wherry/test/envtest"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

// live reads from and writes to the API server, without a cache.
var live client.Client

func TestMain(m *testing.M) {
	ctrl.SetLogger(zap.New(zap.WriteTo(io.Discard)))
	os.Exit(harness.Run(m, &envtest.Environment{
		WithoutControllers: []string{"all"},
	}, func(admin *rest.Config) (err error) {
		admin.QPS = -1
		live, err = client.New(admin, client.Options{Scheme: scheme.Scheme})
		return err
	}))
}
