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
	"time"

	admissionv1 "k8s.io/api/admissionregistration/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/wherry-dev/wherry/client/servertest"
	"github.com/wherry-dev/wherry/internal/expect"
)

const definitions = "customresourcedefinitions"

func (r *rig) putJSON(format string, args ...any) {
	var content map[string]any
	r.must(json.Unmarshal(fmt.Appendf(nil, format, args...), &content))
	r.Put(content)
}

const (
	ourConversion = `{"webhook":{"clientConfig":{"service":{"namespace":"ops","name":"hooks"}}}}`
	caManager     = `{"manager":"operator","fieldsV1":{"f:spec":{"f:conversion":{"f:webhook":{"f:clientConfig":{"f:caBundle":{}}}}}}}`
	otherManagers = `{"manager":"helm","fieldsV1":{"f:spec":{}}},{"manager":"empty"}`
)

func (r *rig) define(name, conversion string, managers ...string) {
	r.putJSON(`{"apiVersion":"apiextensions.k8s.io/v1","kind":"CustomResourceDefinition","metadata":{"name":%q,"managedFields":[%s]},
		"spec":{"versions":[{"name":"v1"}],"conversion":%s}}`, name, strings.Join(managers, ","), conversion)
}

// withDefinitions returns options that also name the CRDs "a" and "b".
func (r *rig) withDefinitions() Options {
	kind := schema.GroupVersionKind{Group: "apiextensions.k8s.io", Version: "v1", Kind: "CustomResourceDefinition"}
	r.Install(servertest.Resource{Name: definitions, Kind: kind, ClusterScoped: true})
	r.define("a", ourConversion)
	r.define("b", ourConversion)
	o := options
	o.CustomResourceDefinitions = []string{"a", "b"}
	return o
}

// withURLs returns options that also name a mutating configuration, and that configuration, which does not exist yet.
func (r *rig) withURLs(o Options) (Options, *admissionv1.MutatingWebhookConfiguration) {
	kind := admissionv1.SchemeGroupVersion.WithKind("MutatingWebhookConfiguration")
	r.Install(servertest.Resource{Name: "mutatingwebhookconfigurations", Kind: kind, ClusterScoped: true})
	c := &admissionv1.MutatingWebhookConfiguration{ObjectMeta: metav1.ObjectMeta{Name: "defaults"}}
	for _, address := range []string{"https://other.example", "https://127.0.0.1:9443/a", "https://[::1]/b"} {
		c.Webhooks = append(c.Webhooks, admissionv1.MutatingWebhook{ClientConfig: admissionv1.WebhookClientConfig{URL: &address}})
	}
	o.Hosts = []string{"127.0.0.1", "::1"}
	o.MutatingWebhookConfigurations = []string{c.Name}
	return o, c
}

func TestEachWebhookOfEachObjectGetsTheCAs(t *testing.T) {
	withRig(t, func(r *rig) {
		o, mutating := r.withURLs(r.withDefinitions())
		earlier := r.made(host, -time.Hour, time.Hour).ca
		mutating.Webhooks[2].ClientConfig.CABundle = earlier
		r.Put(mutating)
		r.must(r.start(o))
		want := slices.Concat(earlier, bundle(r.replicas[0].served.Load().ca))

		for range 2 {
			synctest.Wait()
			expect.Equal(r, "CAs of the validating webhook", r.published(), want)
			for _, name := range o.CustomResourceDefinitions {
				spec := r.Object(definitions, "", name).Object["spec"].(map[string]any)
				expect.Equal(r, "caBundle of the CRD "+name, textAt(spec, "conversion", "webhook", "clientConfig", "caBundle"),
					base64.StdEncoding.EncodeToString(want))
				expect.Equal(r, "versions of the CRD "+name, fmt.Sprint(spec["versions"]), "[map[name:v1]]")
			}
			r.Load(mutating)
			for n, cas := range [][]byte{nil, want, want} {
				expect.Equal(r, fmt.Sprintf("CAs of the mutating webhook %d", n), mutating.Webhooks[n].ClientConfig.CABundle, cas)
			}
			mutating.Webhooks[1].ClientConfig.CABundle = nil
			r.Put(mutating)
		}
	})
}

func TestNextCertificateIsServedEarlyOnlyForANameThatIsCalled(t *testing.T) {
	withRig(t, func(r *rig) {
		o, mutating := r.withURLs(options)
		o.Service = ""
		r.store(r.made(host, -time.Hour, time.Hour), stored{})
		o.Hosts = []string{"127.0.0.1"}

		// no object calls it yet
		expect.Equal(r, "hosts while no object calls the old one", r.stepped(o).step().hosts(), []string{host, "127.0.0.1"})

		o.Hosts = []string{host, "::1"}
		k := r.stepped(o)
		expect.Equal(r, "hosts while the new one is not called", k.step().hosts(), []string{host})

		r.Refuse(configurations, forbidden)
		k.fails(false, "get ValidatingWebhookConfiguration checks")
		expect.Equal(r, "hosts while an object is unreadable", k.served.Load().hosts(), []string{host})

		r.Refuse(configurations, nil)
		mutating.Webhooks[0].ClientConfig.URL = new("https://" + host)
		r.Put(mutating)
		expect.Equal(r, "hosts when the new one is called", k.step().hosts(), []string{host, "127.0.0.1", "::1"})
	})
}

func TestOnlyOurCALosesItsFieldManager(t *testing.T) {
	type row struct {
		conversion, managers, want string
		patches                    int
	}
	each(t, map[string]row{
		"ours":             {conversion: ourConversion, managers: caManager + "," + otherManagers, want: "[helm empty]", patches: 2},
		"no manager":       {conversion: ourConversion, managers: otherManagers, want: "[helm empty]", patches: 1},
		"the last manager": {conversion: ourConversion, managers: caManager, want: "[operator]", patches: 1},
		"another's":        {conversion: `{"webhook":{}}`, managers: caManager + "," + otherManagers, want: "[operator helm empty]", patches: 0},
	}, func(r *rig, c row) {
		k := r.stepped(r.withDefinitions())
		r.define("b", c.conversion, c.managers)
		k.step()
		var managers []string
		for _, entry := range r.Object(definitions, "", "b").GetManagedFields() {
			managers = append(managers, entry.Manager)
		}

		expect.Equal(r, "field managers", fmt.Sprint(managers), c.want)
		expect.Equal(r, "patches", r.Count("PATCH "+definitions+" b"), c.patches)

		r.Forget()
		k.step()
		for _, req := range r.Requests() {
			if req.String() != "GET secrets ops cert" && !strings.Contains(req.Header.Get("Accept"), "as=PartialObjectMetadata") {
				r.Errorf("%s, although nothing has changed", req)
			}
		}
	})
}

func TestNoWriteReplacesAConcurrentChange(t *testing.T) {
	each(t, map[string]string{"CA": "caBundle", "manager": "managedFields"}, func(r *rig, field string) {
		k := r.stepped(r.withDefinitions())
		r.define("a", ourConversion, caManager, otherManagers)
		var theirs *unstructured.Unstructured
		r.Intercept(func(req *servertest.Request, serve func() (*http.Response, error)) (*http.Response, error) {
			if req.Name == "a" && theirs == nil && bytes.Contains(req.Body, []byte(field)) {
				r.define("a", "{}", caManager)
				theirs = r.Object(definitions, "", "a")
			}
			return serve()
		})

		_, err := k.sync(r.Context())
		expect.Equal(r, "reason of the error", apierrors.ReasonForError(err), metav1.StatusReasonConflict)
		expect.Equal(r, "the CRD", r.Object(definitions, "", "a"), theirs)
		r.must(verify(k.served.Load(), r.published())) // the other objects are not held up
	})
}

func TestObjectThatGetsNoCAIsReportedOnce(t *testing.T) {
	withRig(t, func(r *rig) {
		o := r.withDefinitions()
		o.CustomResourceDefinitions = append(o.CustomResourceDefinitions, "c", "d")
		r.define("a", `{"webhook":{}}`)
		r.define("b", `{"strategy":"None"}`)
		k := r.stepped(o)
		k.step()

		k.step()

		expect.Equal(r, "reports of a, which calls another host", k.logged("refers to none of these hosts"), 1)
		expect.Equal(r, "reports of b, which has no webhook", k.logged("Definition b"), 0)
		expect.Equal(r, "reports of the absent c and d", k.logged("does not exist yet"), 2)
		expect.Equal(r, "logged writes of the CA", k.logged("Wrote the webhook CA"), 1)
	})
}
