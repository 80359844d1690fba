// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package behaviour

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	hubs "sigs.k8s.io/controller-runtime/pkg/conversion"
	"sigs.k8s.io/controller-runtime/pkg/webhook/conversion"
)

// gauge is a kind with two versions; v1 is the hub.
type gauge struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata"`
	Value             int `json:"value,omitempty"`
}

func (g *gauge) DeepCopyObject() runtime.Object { c := *g; return &c }

type gaugeV1 struct{ gauge }

func (*gaugeV1) Hub()                             {}
func (g *gaugeV1) DeepCopyObject() runtime.Object { c := *g; return &c }

type gaugeV2 struct{ gauge }

func (g *gaugeV2) DeepCopyObject() runtime.Object { c := *g; return &c }

func gaugeScheme(t *testing.T) *runtime.Scheme {
	t.Helper()
	s := runtime.NewScheme()
	s.AddKnownTypeWithName(schema.GroupVersionKind{Group: "example.com", Version: "v1", Kind: "Gauge"}, &gaugeV1{})
	s.AddKnownTypeWithName(schema.GroupVersionKind{Group: "example.com", Version: "v2", Kind: "Gauge"}, &gaugeV2{})
	return s
}

func conversionCases() []testCase {
	converted := func(name, why, body string) testCase {
		return hooked("conversion: "+name, why, func(t *testing.T, o *outcome) {
			s, registry := gaugeScheme(t), conversion.NewRegistry()
			spoke := conversion.NewSpokeConverter(&gaugeV2{}, func(_ context.Context, hub *gaugeV1, spoke *gaugeV2) error {
				spoke.Value = hub.Value * 10
				return nil
			}, func(_ context.Context, spoke *gaugeV2, hub *gaugeV1) error {
				if spoke.Value%10 != 0 {
					return errors.New("odd")
				}
				hub.Value = spoke.Value / 10
				return nil
			})
			c, err := conversion.NewHubSpokeConverter(&gaugeV1{}, spoke)(s)
			must(t, err)
			must(t, registry.RegisterConverter(schema.GroupKind{Group: "example.com", Kind: "Gauge"}, c))
			status, b := asked(conversion.NewWebhookHandler(s, registry), "application/json", []byte(body))
			o.note("status", status)
			o.note("body", strings.TrimSpace(string(b)))
		})
	}
	ask := func(to string, objects ...string) string {
		return `{"apiVersion":"apiextensions.k8s.io/v1","kind":"ConversionReview","request":{"uid":"u","desiredAPIVersion":"example.com/` + to + `","objects":[` + strings.Join(objects, ",") + `]}}`
	}
	in := func(version string, value int) string {
		return fmt.Sprintf(`{"apiVersion":"example.com/%s","kind":"Gauge","metadata":{"name":"g"},"value":%d}`, version, value)
	}
	const (
		failed  = "the error of a failed conversion contains the name of the object"
		invalid = "the response says what is wrong with the request"
	)
	return []testCase{
		converted("no objects", "convertedObjects is never null", ask("v2")),
		converted("the same version", "an object that already has the desired version is returned unchanged", ask("v1", in("v1", 1))),
		converted("hub to spoke", "", ask("v2", in("v1", 1), in("v1", 2))),
		converted("spoke to hub", "", ask("v1", in("v2", 30))),
		converted("a spoke that cannot be converted", failed, ask("v1", in("v2", 31))),
		converted("a kind without conversion", failed, ask("v2", `{"apiVersion":"example.com/v1","kind":"Other","metadata":{"name":"g"}}`)),
		converted("no request", invalid, `{"apiVersion":"apiextensions.k8s.io/v1","kind":"ConversionReview"}`),
		converted("invalid JSON", invalid, "{"),
		hooked("conversion: what is convertible", "", func(t *testing.T, o *outcome) {
			ok, err := conversion.IsConvertible(gaugeScheme(t), &gaugeV1{})
			o.note("a hub without a Go spoke", fmt.Sprint(ok, " ", verdict(err)))
			s := runtime.NewScheme()
			s.AddKnownTypeWithName(schema.GroupVersionKind{Group: "example.com", Version: "v3", Kind: "Gauge"}, &gaugeV3{})
			ok, err = conversion.IsConvertible(s, &gaugeV3{})
			o.note("a spoke that is the only version", fmt.Sprint(ok, " ", verdict(err)))
		}),
	}
}

// gaugeV3 has the methods of a spoke.
type gaugeV3 struct{ gauge }

func (*gaugeV3) ConvertTo(hubs.Hub) error         { return nil }
func (*gaugeV3) ConvertFrom(hubs.Hub) error       { return nil }
func (g *gaugeV3) DeepCopyObject() runtime.Object { c := *g; return &c }
