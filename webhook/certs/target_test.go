// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package certs

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	admissionv1 "k8s.io/api/admissionregistration/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/wherry-dev/wherry/client/servertest"
	"github.com/wherry-dev/wherry/internal/expect"
)

// A target is a webhook configuration or CRD into whose caBundle a keeper writes its CAs. The
// fixture's fake API server always has one, a validating configuration that calls serviceHost.

const (
	crds = "customresourcedefinitions"

	// Values for a CRD's spec.conversion.
	ourConversion     = `{"webhook":{"clientConfig":{"service":{"namespace":"ops","name":"hooks"}}}}`
	foreignConversion = `{"webhook":{}}`

	// Entries for a CRD's managedFields. The manager "operator" owns only the caBundle.
	caManager = `{"manager":"operator",` +
		`"fieldsV1":{"f:spec":{"f:conversion":{"f:webhook":{"f:clientConfig":{"f:caBundle":{}}}}}}}`
	otherManagers = `{"manager":"helm","fieldsV1":{"f:spec":{}}},{"manager":"empty"}`
)

// putCRD creates or replaces a CRD. conversion and managers are JSON.
func (f *fixture) putCRD(name, conversion string, managers ...string) {
	text := fmt.Sprintf(`{
		"apiVersion": "apiextensions.k8s.io/v1",
		"kind": "CustomResourceDefinition",
		"metadata": {"name": %q, "managedFields": [%s]},
		"spec": {"versions": [{"name": "v1"}], "conversion": %s}
	}`, name, strings.Join(managers, ","), conversion)
	var content map[string]any
	requireNoError(f.t, json.Unmarshal([]byte(text), &content))
	f.server.Put(content)
}

func (f *fixture) getCRD(name string) *unstructured.Unstructured {
	return f.server.Object(crds, "", name)
}

// addCRDTargets creates the CRDs "a" and "b", which call our Service. It returns options that name
// them.
func (f *fixture) addCRDTargets() Options {
	kind := schema.GroupVersionKind{Group: "apiextensions.k8s.io", Version: "v1", Kind: "CustomResourceDefinition"}
	f.server.Install(servertest.Resource{Name: crds, Kind: kind, ClusterScoped: true})
	f.putCRD("a", ourConversion)
	f.putCRD("b", ourConversion)

	opts := baseOptions
	opts.CustomResourceDefinitions = []string{"a", "b"}
	return opts
}

// newMutatingTarget returns a configuration with one webhook per URL, and names it in opts. It does
// not create the configuration on the server.
func (f *fixture) newMutatingTarget(opts *Options, urls ...string) *admissionv1.MutatingWebhookConfiguration {
	kind := admissionv1.SchemeGroupVersion.WithKind("MutatingWebhookConfiguration")
	f.server.Install(servertest.Resource{Name: "mutatingwebhookconfigurations", Kind: kind, ClusterScoped: true})

	config := &admissionv1.MutatingWebhookConfiguration{ObjectMeta: metav1.ObjectMeta{Name: "defaults"}}
	for _, url := range urls {
		hook := admissionv1.MutatingWebhook{ClientConfig: admissionv1.WebhookClientConfig{URL: &url}}
		config.Webhooks = append(config.Webhooks, hook)
	}
	opts.MutatingWebhookConfigurations = []string{config.Name}
	return config
}

// Every webhook that calls one of our hosts gets the new CA, and any CA that one of them had
// before. Other webhooks and other fields stay as they are.
func TestEachWebhookOfEachObjectGetsTheCAs(t *testing.T) {
	const foreignHook, ipv4Hook, ipv6Hook = 0, 1, 2
	withFixture(t, func(t *testing.T, f *fixture) {
		opts := f.addCRDTargets()
		opts.Hosts = []string{"127.0.0.1", "::1"}
		mutating := f.newMutatingTarget(&opts, "https://other.example", "https://127.0.0.1:9443/a", "https://[::1]/b")
		earlierCA := f.validCert(serviceHost).ca
		mutating.Webhooks[ipv6Hook].ClientConfig.CABundle = earlierCA
		f.server.Put(mutating)

		requireNoError(t, f.startReplicas(opts))

		wantCAs := slices.Concat(earlierCA, bundle(f.replicas[0].served.Load().ca))
		checkTargets := func(when string) {
			synctest.Wait()
			expect.Equal(t, when+": validating webhook", f.caBundle(), wantCAs)

			for _, name := range opts.CustomResourceDefinitions {
				spec := f.getCRD(name).Object["spec"].(map[string]any)
				caBundle := textAt(spec, "conversion", "webhook", "clientConfig", "caBundle")
				expect.Equal(t, when+": CRD "+name, caBundle, base64.StdEncoding.EncodeToString(wantCAs))
				wantVersions := []any{map[string]any{"name": "v1"}}
				expect.Equal[any](t, when+": versions of CRD "+name, spec["versions"], wantVersions)
			}

			f.server.Load(mutating)
			hooks := mutating.Webhooks
			expect.Equal(t, when+": foreign webhook", hooks[foreignHook].ClientConfig.CABundle, nil)
			expect.Equal(t, when+": IPv4 webhook", hooks[ipv4Hook].ClientConfig.CABundle, wantCAs)
			expect.Equal(t, when+": IPv6 webhook", hooks[ipv6Hook].ClientConfig.CABundle, wantCAs)
		}
		checkTargets("at the start")

		mutating.Webhooks[ipv4Hook].ClientConfig.CABundle = nil
		f.server.Put(mutating)
		checkTargets("after one caBundle was cleared")
	})
}

// A new host in the options starts a renewal. The next certificate skips its usual wait only if
// calls would fail with the current one, which here covers just serviceHost.
func TestNextCertificateIsServedEarlyOnlyForANameThatIsCalled(t *testing.T) {
	withFixture(t, func(t *testing.T, f *fixture) {
		opts := baseOptions
		opts.Service = ""
		mutating := f.newMutatingTarget(&opts, "https://"+serviceHost, "https://127.0.0.1:9443/a", "https://[::1]/b")
		f.installCert(f.validCert(serviceHost))

		// If no target calls any host of the options, all of them count as called.
		opts.Hosts = []string{"127.0.0.1"}
		served := f.newManualKeeper(opts).mustSync()
		expect.Equal(t, "hosts while none is called", served.hosts(), []string{serviceHost, "127.0.0.1"})

		// A replica that is called only as serviceHost serves the current certificate.
		opts.Hosts = []string{serviceHost, "::1"}
		keeper := f.newManualKeeper(opts)
		served = keeper.mustSync()
		expect.Equal(t, "hosts while ::1 is not called", served.hosts(), []string{serviceHost})

		// A failed read of the target does not change that.
		f.server.Refuse(validatingConfigs, errForbidden)
		keeper.requireSyncError("get ValidatingWebhookConfiguration checks")
		expect.Equal(t, "hosts after a failed read", keeper.served.Load().hosts(), []string{serviceHost})
		f.server.Refuse(validatingConfigs, nil)

		// A target that calls ::1 does.
		f.server.Put(mutating)
		served = keeper.mustSync()
		expect.Equal(t, "hosts once ::1 is called", served.hosts(), []string{serviceHost, "127.0.0.1", "::1"})
	})
}

// After writing a CRD's caBundle, a keeper removes the field's manager in a second patch.
// Otherwise, server-side apply could not roll the CRD back to a release without a conversion
// webhook.
func TestOnlyOurCALosesItsFieldManager(t *testing.T) {
	const allManagers = caManager + "," + otherManagers
	type testCase struct {
		conversion, managers string
		wantManagers         []string
		wantPatches          int
	}
	tests := map[string]testCase{
		"our caBundle": {
			conversion: ourConversion, managers: allManagers,
			wantManagers: []string{"helm", "empty"}, wantPatches: 2,
		},
		"the caBundle has no manager": {
			conversion: ourConversion, managers: otherManagers,
			wantManagers: []string{"helm", "empty"}, wantPatches: 1,
		},
		"the last manager cannot be removed": {
			conversion: ourConversion, managers: caManager,
			wantManagers: []string{"operator"}, wantPatches: 1,
		},
		"another operator's caBundle": {
			conversion: foreignConversion, managers: allManagers,
			wantManagers: []string{"operator", "helm", "empty"}, wantPatches: 0,
		},
	}
	runCases(t, tests, func(t *testing.T, f *fixture, tc testCase) {
		keeper := f.newManualKeeper(f.addCRDTargets())
		f.putCRD("b", tc.conversion, tc.managers)

		keeper.mustSync()

		var managers []string
		for _, entry := range f.getCRD("b").GetManagedFields() {
			managers = append(managers, entry.Manager)
		}
		expect.Equal(t, "field managers", managers, tc.wantManagers)
		expect.Equal(t, "patches", f.server.Count("PATCH "+crds+" b"), tc.wantPatches)

		// The next sync has nothing to write or download.
		f.server.Forget()
		keeper.mustSync()
		for _, req := range f.server.Requests() {
			readsSecret := req.String() == "GET secrets ops cert"
			readsMetadata := strings.Contains(req.Header.Get("Accept"), "as=PartialObjectMetadata")
			if !readsSecret && !readsMetadata {
				t.Errorf("the second sync sent %s, want only reads of the Secret and of metadata", req)
			}
		}
	})
}

// If somebody changes a CRD just before either patch, the patch fails and the change survives.
func TestNoWriteReplacesAConcurrentChange(t *testing.T) {
	patchedFields := map[string]string{"CA": "caBundle", "manager": "managedFields"}
	runCases(t, patchedFields, func(t *testing.T, f *fixture, field string) {
		keeper := f.newManualKeeper(f.addCRDTargets())
		f.putCRD("a", ourConversion, caManager, otherManagers)
		var changedCRD *unstructured.Unstructured
		f.server.Intercept(func(req *servertest.Request, serve serveFunc) (*http.Response, error) {
			patchesField := req.Name == "a" && bytes.Contains(req.Body, []byte(field))
			if patchesField && changedCRD == nil {
				f.putCRD("a", "{}", caManager)
				changedCRD = f.getCRD("a")
			}
			return serve()
		})

		_, err := keeper.sync(t.Context())

		expect.Equal(t, "reason of the error", apierrors.ReasonForError(err), metav1.StatusReasonConflict)
		expect.Equal(t, "the CRD", f.getCRD("a"), changedCRD)
		// The conflict does not hold up the other targets.
		requireNoError(t, verifyCert(keeper.served.Load(), f.caBundle()))
	})
}

// A target that is absent or calls another host may be a mistake. A CRD without a webhook is not.
func TestObjectThatGetsNoCAIsReportedOnce(t *testing.T) {
	withFixture(t, func(t *testing.T, f *fixture) {
		opts := f.addCRDTargets()
		opts.CustomResourceDefinitions = append(opts.CustomResourceDefinitions, "missing-1", "missing-2")
		f.putCRD("a", foreignConversion)
		f.putCRD("b", `{"strategy":"None"}`)
		keeper := f.newManualKeeper(opts)

		keeper.mustSync()
		keeper.mustSync()

		expect.Equal(t, "reports of CRD a", keeper.countLogs("refers to none of these hosts"), 1)
		expect.Equal(t, "reports of CRD b", keeper.countLogs("CustomResourceDefinition b"), 0)
		expect.Equal(t, "reports of the missing CRDs", keeper.countLogs("does not exist yet"), 2)
		expect.Equal(t, "logged writes of the CA", keeper.countLogs("Wrote the webhook CA"), 1)
	})
}
