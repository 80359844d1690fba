// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package hosted_test

import (
	"context"
	"flag"
	"fmt"
	"net/http/httptest"
	"testing"
	"time"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/external"
	"github.com/wherry-dev/wherry/examples/hosted/provider"
	"github.com/wherry-dev/wherry/examples/hosted/reconciler"
	"github.com/wherry-dev/wherry/test/envtest"
	"github.com/wherry-dev/wherry/test/fault"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

var plans = flag.Int("plans", 8, "how many plans TestFaults tries; 0 means all")

// TestFaults creates, resizes and deletes a Database. Explore runs these steps once without faults,
// and then once for each plan: a fault, such as a crash or a lost response, at one request to the
// API server or the provider. In each run, the provider must create exactly one database for each
// Database object, resize it, and have none left at the end.
//
// A failure prints the command that repeats its plan. To cover more, add a step.
func TestFaults(t *testing.T) {
	harness.Need(t, harness.Snapshots)
	t.Parallel()
	credentials, db := newCredentialsAndDatabase("default")
	env := &envtest.Environment{CRDDirectoryPaths: []string{crdDir}}
	harness.Start(t, env)
	fake := &provider.Fake{}
	server := httptest.NewServer(fake)
	defer server.Close()

	isResized := func(context.Context, client.Client) error {
		databases := fake.Databases()
		if len(databases) != 1 || databases[0].Gigabytes != 20 {
			return fmt.Errorf("the provider has %+v, want one database of 20 GB", databases)
		}
		return nil
	}

	fault.Explore(t, env, fault.Scenario{
		Options: managerOptions(),
		Plans:   *plans,
		Setup: func(mgr ctrl.Manager) error {
			r := &reconciler.Reconciler{
				Client: mgr.GetClient(),
				Options: &external.Options{
					URL:        server.URL,
					Transport:  fault.Transport(mgr, nil),
					KeyPrefix:  "test",
					Poll:       time.Hour,
					CreateWait: 3 * time.Second,
				},
			}
			return r.SetupWithManager(mgr)
		},
		Steps: []fault.Step{
			fault.Create(credentials),
			fault.Create(db),
			fault.Patch(db, `{"spec":{"gigabytes":20}}`),
			isResized,
			fault.Delete(db),
		},
		Reset: fake.Reset,
		Check: func(ctx context.Context, _ client.Client) error {
			if fake.Created() != fault.TimesCreated(ctx, db) || len(fake.Databases()) > 0 {
				return fmt.Errorf("%d databases were created, and %d are left",
					fake.Created(), len(fake.Databases()))
			}
			return nil
		},
	})
}
