// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package e2e

import (
	"net/http/httptest"
	"os"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/wherry-dev/wherry/client"
	database "github.com/wherry-dev/wherry/examples/database/reconciler"
	"github.com/wherry-dev/wherry/examples/hosted/api"
	"github.com/wherry-dev/wherry/examples/hosted/provider"
	"github.com/wherry-dev/wherry/test/operatortest"

	"example.com/shop/api/v1alpha1"
)

// createAndCheck runs both checks, with the exceptions that the variables RESTART_EXCEPT and
// SPECS_EXCEPT list.
func createAndCheck(t *testing.T, operator *operatortest.Operator, obj client.Object) {
	must(t, operator.Create(t.Context(), obj))
	operator.WaitForCondition(t, obj, "Ready")

	// The checks must not follow the test to another cluster.
	operator.Client = nil
	operator.CheckRestart(t, obj, strings.Fields(os.Getenv("RESTART_EXCEPT"))...)
	operator.Config.Host = "://unusable"
	operator.CheckSpecs(t, obj, strings.Fields(os.Getenv("SPECS_EXCEPT"))...)
}

func TestDatabase(t *testing.T) {
	scheme, err := database.NewScheme()
	must(t, err)
	operator := operatortest.Start(t, operatortest.Options{Dir: "../..", Scheme: scheme})
	createAndCheck(t, operator, readSample(t, "database.yaml", &database.Database{}))
}

func TestHosted(t *testing.T) {
	server := httptest.NewServer(&provider.Fake{})
	t.Cleanup(server.Close)
	t.Setenv("PROVIDER_URL", server.URL)

	operator := start(t, api.AddToScheme, corev1.AddToScheme)
	must(t, operator.Create(t.Context(), readSample(t, "hosted.yaml", &corev1.Secret{})))
	createAndCheck(t, operator, readSample(t, "hosted.yaml", &api.Database{}))
}

// TestStoreWithExceptions also differs from the generated test in that it lacks FailOnPanic.
func TestStoreWithExceptions(t *testing.T) {
	options := operatortest.Options{Dir: "../..", Scheme: schemeOf(t, v1alpha1.AddToScheme), WaitTimeout: 30 * time.Second}
	operator := operatortest.Start(t, options)
	createAndCheck(t, operator, readSample(t, "shop_v1alpha1_store.yaml", &v1alpha1.Store{}))
}
