// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package behaviour

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	hubs "sigs.k8s.io/controller-runtime/pkg/conversion"
	"sigs.k8s.io/controller-runtime/pkg/webhook/conversion"
)

// Each case runs on controller-runtime (upstream) and on Wherry. o.expect takes a label, the
// observed value and the expected one. Errors are compared by kind, and nil is "ok".

// conversionCases post ConversionReviews to a conversion webhook for the kind Gauge. Its hub is v1,
// and the value in v2 is ten times that in v1.
func conversionCases() []testCase {
	return inArea("webhook", []testCase{
		{name: "conversion: no objects", run: convertNoObjects,
			why: "convertedObjects is never null"},
		{name: "conversion: the same version", run: convertToSameVersion,
			why: "an object that already has the desired version is returned unchanged"},
		{name: "conversion: hub to spoke", run: convertHubToSpoke},
		{name: "conversion: spoke to hub", run: convertSpokeToHub},
		{name: "conversion: a spoke that cannot be converted", run: converterFails,
			why: "the error of a failed conversion contains the name of the object"},
		{name: "conversion: a kind without conversion", run: convertUnknownKind,
			why: "the error of a failed conversion contains the name of the object"},
		{name: "conversion: no request", run: convertWithoutRequest,
			why: "the response says what is wrong with the request"},
		{name: "conversion: invalid JSON", run: convertInvalidJSON,
			why: "the response says what is wrong with the request"},
		{name: "conversion: what is convertible", run: incompleteHubAndSpokes},
	})
}

// convertNoObjects checks how an empty result is encoded.
func convertNoObjects(t *testing.T, o *outcome) {
	status, body := postConversion(t, conversionReviewTo("v2"))

	o.expect(t, "status", status, http.StatusOK)
	o.expect(t, "body", body, perLibrary{
		upstream: containing{"Success", `"convertedObjects":null`},
		wherry:   containing{"Success", `"convertedObjects":[]`},
	})
}

// convertToSameVersion checks an object that needs no conversion.
func convertToSameVersion(t *testing.T, o *outcome) {
	status, body := postConversion(t, conversionReviewTo("v1", gaugeJSON("v1", 1)))

	o.expect(t, "status", status, http.StatusOK)
	o.expect(t, "body", body, perLibrary{
		upstream: containing{"Failure", "conversion is not allowed between same type"},
		wherry:   containing{"Success", gaugeJSON("v1", 1)},
	})
}

// convertHubToSpoke checks that every object of a review is converted.
func convertHubToSpoke(t *testing.T, o *outcome) {
	status, body := postConversion(t, conversionReviewTo("v2", gaugeJSON("v1", 1), gaugeJSON("v1", 2)))

	o.expect(t, "status", status, http.StatusOK)
	o.expect(t, "body", body, containing{"Success", "example.com/v2", `"value":10`, `"value":20`})
}

// convertSpokeToHub checks the other direction.
func convertSpokeToHub(t *testing.T, o *outcome) {
	status, body := postConversion(t, conversionReviewTo("v1", gaugeJSON("v2", 30)))

	o.expect(t, "status", status, http.StatusOK)
	o.expect(t, "body", body, containing{"Success", "example.com/v1", `"value":3}`})
}

// converterFails checks how the converter's error is reported. 31 is no multiple of ten.
func converterFails(t *testing.T, o *outcome) {
	status, body := postConversion(t, conversionReviewTo("v1", gaugeJSON("v2", 31)))

	o.expect(t, "status", status, http.StatusOK)
	o.expect(t, "body", body, perLibrary{
		upstream: containing{"Failure", `"message":"odd"`},
		wherry:   containing{"Failure", `"message":"object 1 of 1, Gauge \"g\": from v2 to v1: odd"`},
	})
}

// convertUnknownKind checks the error for a kind that is not in the scheme.
func convertUnknownKind(t *testing.T, o *outcome) {
	const other = `{"apiVersion":"example.com/v1","kind":"Other","metadata":{"name":"g"}}`
	status, body := postConversion(t, conversionReviewTo("v2", other))

	o.expect(t, "status", status, http.StatusOK)
	o.expect(t, "body", body, perLibrary{
		upstream: containing{"Failure", `"message":"no kind \"Other\" is registered`},
		wherry:   containing{"Failure", `"message":"object 1 of 1, Other \"g\": no kind \"Other\" is registered`},
	})
}

// convertWithoutRequest checks that an empty review is rejected.
func convertWithoutRequest(t *testing.T, o *outcome) {
	status, body := postConversion(t, `{"apiVersion":"apiextensions.k8s.io/v1","kind":"ConversionReview"}`)

	o.expect(t, "status", status, http.StatusBadRequest)
	o.expect(t, "body", body, perLibrary{upstream: "", wherry: "the conversion review has no request"})
}

// convertInvalidJSON checks that a truncated review is rejected.
func convertInvalidJSON(t *testing.T, o *outcome) {
	status, body := postConversion(t, "{")

	o.expect(t, "status", status, http.StatusBadRequest)
	o.expect(t, "body", body,
		perLibrary{upstream: "", wherry: containing{"couldn't decode the ConversionReview"}})
}

// incompleteHubAndSpokes checks both results of IsConvertible for kinds that lack a spoke or a hub.
func incompleteHubAndSpokes(t *testing.T, o *outcome) {
	convertible, err := conversion.IsConvertible(gaugeScheme(), &gaugeV1{})
	o.expect(t, "a hub without a Go spoke", fmt.Sprint(convertible, " ", verdict(err)), "false error")

	onlyV3 := runtime.NewScheme()
	onlyV3.AddKnownTypeWithName(gaugeKind.WithVersion("v3"), &gaugeV3{})
	convertible, err = conversion.IsConvertible(onlyV3, &gaugeV3{})
	o.expect(t, "a spoke that is the only version", fmt.Sprint(convertible, " ", verdict(err)), "false ok")
}

// postConversion sends a review to a new conversion webhook for Gauges.
func postConversion(t *testing.T, review string) (status int, body string) {
	fromHub := func(_ context.Context, hub *gaugeV1, spoke *gaugeV2) error {
		spoke.Value = hub.Value * 10
		return nil
	}
	toHub := func(_ context.Context, spoke *gaugeV2, hub *gaugeV1) error {
		if spoke.Value%10 != 0 {
			return errors.New("odd")
		}
		hub.Value = spoke.Value / 10
		return nil
	}
	s, registry := gaugeScheme(), conversion.NewRegistry()
	spoke := conversion.NewSpokeConverter(&gaugeV2{}, fromHub, toHub)
	converter, err := conversion.NewHubSpokeConverter(&gaugeV1{}, spoke)(s)
	must(t, err)
	must(t, registry.RegisterConverter(gaugeKind, converter))

	status, response := asked(conversion.NewWebhookHandler(s, registry), "application/json", []byte(review))
	return status, strings.TrimSpace(string(response))
}

func conversionReviewTo(version string, objects ...string) string {
	const format = `{"apiVersion":"apiextensions.k8s.io/v1","kind":"ConversionReview",` +
		`"request":{"uid":"u","desiredAPIVersion":"example.com/%s","objects":[%s]}}`
	return fmt.Sprintf(format, version, strings.Join(objects, ","))
}

func gaugeJSON(version string, value int) string {
	const format = `{"apiVersion":"example.com/%s","kind":"Gauge","metadata":{"name":"g"},"value":%d}`
	return fmt.Sprintf(format, version, value)
}

var gaugeKind = schema.GroupKind{Group: "example.com", Kind: "Gauge"}

func gaugeScheme() *runtime.Scheme {
	s := runtime.NewScheme()
	s.AddKnownTypeWithName(gaugeKind.WithVersion("v1"), &gaugeV1{})
	s.AddKnownTypeWithName(gaugeKind.WithVersion("v2"), &gaugeV2{})
	return s
}

// gauge has the fields that all versions share.
type gauge struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata"`
	Value             int `json:"value,omitempty"`
}

func (g *gauge) DeepCopyObject() runtime.Object { c := *g; return &c }

type gaugeV1 struct{ gauge }

func (*gaugeV1) Hub()                             {}
func (g *gaugeV1) DeepCopyObject() runtime.Object { c := *g; return &c }

// gaugeV2 has no conversion methods, so it needs a registered converter.
type gaugeV2 struct{ gauge }

func (g *gaugeV2) DeepCopyObject() runtime.Object { c := *g; return &c }

// gaugeV3 has the methods of a spoke.
type gaugeV3 struct{ gauge }

func (*gaugeV3) ConvertTo(hubs.Hub) error         { return nil }
func (*gaugeV3) ConvertFrom(hubs.Hub) error       { return nil }
func (g *gaugeV3) DeepCopyObject() runtime.Object { c := *g; return &c }
