// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package e2e

import (
	"fmt"
	"net/http/httptest"
	"os"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"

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

// TestBucketAtProvider expects that the checks leave nothing at the provider.
func TestBucketAtProvider(t *testing.T) {
	provider := t.TempDir()
	t.Setenv("PROVIDER_DIR", provider)
	operator := start(t, v1alpha1.AddToScheme)
	bucket := readSample(t, "shop_v1alpha1_bucket.yaml", &v1alpha1.Bucket{})
	must(t, operator.Create(t.Context(), bucket))
	operator.WaitForCondition(t, bucket, "Ready")

	operator.CheckSpecs(t, bucket, "spec.backup.enabled")

	must(t, operator.Delete(t.Context(), bucket))
	operator.WaitUntilGone(t, bucket)
	remaining, err := os.ReadDir(provider)
	must(t, err)
	if len(remaining) > 0 {
		t.Errorf("the provider has %v, want nothing", remaining)
	}
}

// TestSiteWithStatusByHand stands in for the Certificate's controller, but only once.
func TestSiteWithStatusByHand(t *testing.T) {
	operator := start(t, v1alpha1.AddToScheme)
	site := readSample(t, "shop_v1alpha1_site.yaml", &v1alpha1.Site{})
	must(t, operator.Create(t.Context(), site))
	operator.WaitForReason(t, site, "NotIssued")

	certificate := &unstructured.Unstructured{Object: map[string]any{"apiVersion": "other.example.com/v1", "kind": "Certificate"}}
	certificate.SetNamespace(site.Namespace)
	certificate.SetName(site.Name)
	issued := client.RawPatch(types.MergePatchType, []byte(`{"status":{"observedGeneration":1}}`))
	must(t, operator.Status().Patch(t.Context(), certificate, issued))
	operator.WaitForCondition(t, site, "Ready")

	operator.CheckSpecs(t, site)
}

// TestGatewayAmongOthers checks the last of 31 Gateways.
func TestGatewayAmongOthers(t *testing.T) {
	operator := start(t, v1alpha1.AddToScheme)
	gateway := readSample(t, "shop_v1alpha1_gateway.yaml", &v1alpha1.Gateway{})
	for i := range 30 {
		other := gateway.DeepCopy()
		other.Name = fmt.Sprint("other-", i)
		other.Spec.AccountName = other.Name
		must(t, operator.Create(t.Context(), other))
	}
	must(t, operator.Create(t.Context(), gateway))
	operator.WaitForCondition(t, gateway, "Ready")

	operator.CheckSpecs(t, gateway)
}

// startBroker starts the operator as a team would after wherry migrate: with kubebuilder's log
// format, and with an unstructured sample.
func startBroker(t *testing.T) (*operatortest.Operator, *unstructured.Unstructured) {
	operator := startWith(t, []string{"--zap-devel"}, v1alpha1.AddToScheme)
	broker := readSample(t, "shop_v1alpha1_broker.yaml", &unstructured.Unstructured{})
	broker.SetNamespace("default")
	must(t, operator.Create(t.Context(), broker))
	operator.WaitForCondition(t, broker, "Deployed")
	return operator, broker
}

func TestBrokerSpecs(t *testing.T) {
	operator, broker := startBroker(t)
	operator.CheckSpecs(t, broker)
}

// TestBrokerAfterRestart checks a process in which no reconcile may ever have succeeded.
func TestBrokerAfterRestart(t *testing.T) {
	operator, broker := startBroker(t)
	operator.Restart(t)
	operator.CheckRestart(t, broker)
}
