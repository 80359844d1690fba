// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package conversion_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/runtime"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/apiutil"
	hubs "github.com/wherry-dev/wherry/client/conversion"
	"github.com/wherry-dev/wherry/webhook/conversion"
)

func TestIsConvertible(t *testing.T) {
	tests := map[string]struct {
		versions map[string]runtime.Object
		obj      runtime.Object
		want     bool
		problem  string
	}{
		"hub and spokes":        {map[string]runtime.Object{"v1": &GadgetV1{}, "v2": &GadgetV2{}, "v3": &GadgetV3{}}, &GadgetV1{}, true, ""},
		"hub alone":             {map[string]runtime.Object{"v2": &GadgetV2{}}, &GadgetV2{}, false, ""},
		"neither":               {map[string]runtime.Object{"v1": &Plain{}}, &Plain{}, false, ""},
		"internal is no matter": {map[string]runtime.Object{"v1": &Plain{}, runtime.APIVersionInternal: &GadgetV2{}}, &Plain{}, false, ""},
		"internal is the hub":   {map[string]runtime.Object{"v1": &GadgetV1{}, "v3": &GadgetV3{}, runtime.APIVersionInternal: &GadgetV2{}}, &GadgetV1{}, true, ""},
		"spoke alone":           {map[string]runtime.Object{"v1": &GadgetV1{}}, &GadgetV1{}, false, ""},
		"spokes without hub":    {map[string]runtime.Object{"v1": &GadgetV1{}, "v3": &GadgetV3{}}, &GadgetV1{}, false, "hubs []"},
		"one is neither":        {map[string]runtime.Object{"v1": &Plain{}, "v2": &GadgetV2{}, "v3": &GadgetV3{}}, &GadgetV2{}, false, "neither [v1]"},
		"unknown":               {nil, &Plain{}, false, "no kind"},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			got, err := conversion.IsConvertible(schemeOf(test.versions), test.obj)
			if got != test.want || (err == nil) != (test.problem == "") || err != nil && !strings.Contains(err.Error(), test.problem) {
				t.Errorf("got %v, %v", got, err)
			}
			var partial conversion.PartialImplementationError
			if test.problem != "" && name != "unknown" && !errors.As(err, &partial) {
				t.Errorf("%T is no PartialImplementationError", err)
			}
		})
	}
}

// These converters are functions instead of methods of the types.
func v1Spoke() conversion.SpokeConverter[*GadgetV2] {
	return conversion.NewSpokeConverter(&GadgetV1{},
		func(_ context.Context, hub *GadgetV2, spoke *GadgetV1) error { return spoke.ConvertFrom(hub) },
		func(_ context.Context, spoke *GadgetV1, hub *GadgetV2) error { return spoke.ConvertTo(hub) })
}

func v3Spoke() conversion.SpokeConverter[*GadgetV2] {
	return conversion.NewSpokeConverter(&GadgetV3{},
		func(_ context.Context, hub *GadgetV2, spoke *GadgetV3) error { return spoke.ConvertFrom(hub) },
		func(_ context.Context, spoke *GadgetV3, hub *GadgetV2) error { return spoke.ConvertTo(hub) })
}

func TestHubSpokeConverter(t *testing.T) {
	c, err := conversion.NewHubSpokeConverter(&GadgetV2{}, v1Spoke(), v3Spoke())(gadgets())
	if err != nil {
		t.Fatal(err)
	}
	v1, v2, v3 := &GadgetV1{Seconds: 2}, &GadgetV2{}, &GadgetV3{}
	if err := c.ConvertObject(t.Context(), v1, v2); err != nil || v2.Millis != 2000 {
		t.Errorf("to the hub: %d, %v", v2.Millis, err)
	}
	if err := c.ConvertObject(t.Context(), v2, v3); err != nil || v3.Micros != 2000000 {
		t.Errorf("from the hub: %d, %v", v3.Micros, err)
	}
	again := &GadgetV3{}
	if err := c.ConvertObject(t.Context(), v1, again); err != nil || again.Micros != 2000000 {
		t.Errorf("over the hub: %d, %v", again.Micros, err)
	}
	if err := c.ConvertObject(t.Context(), &GadgetV1{Seconds: -1}, again); err == nil || !strings.Contains(err.Error(), "negative") {
		t.Errorf("a failing spoke: %v", err)
	}
	if err := c.ConvertObject(t.Context(), &Plain{}, v2); err == nil {
		t.Error("a type that is no version was converted")
	}
	if err := c.ConvertObject(t.Context(), v2, &Plain{}); err == nil {
		t.Error("converted to a type that is no version")
	}
	if err := v1Spoke().ConvertHubToSpoke(t.Context(), v2, v3); err == nil {
		t.Error("a spoke of v1 took a v3")
	}
	if err := v1Spoke().ConvertSpokeToHub(t.Context(), v3, v2); err == nil {
		t.Error("a spoke of v1 took a v3")
	}
}

// TestHubOfAnInterfaceType checks that a spoke is not taken for the hub because it implements the hub's interface.
func TestHubOfAnInterfaceType(t *testing.T) {
	spoke := conversion.NewSpokeConverter(&GadgetV1{},
		func(_ context.Context, hub client.Object, spoke *GadgetV1) error {
			return spoke.ConvertFrom(hub.(*GadgetV2))
		},
		func(_ context.Context, spoke *GadgetV1, hub client.Object) error {
			return spoke.ConvertTo(hub.(*GadgetV2))
		})
	scheme := schemeOf(map[string]runtime.Object{"v1": &GadgetV1{}, "v2": &GadgetV2{}})
	c, err := conversion.NewHubSpokeConverter[client.Object](&GadgetV2{}, spoke)(scheme)
	if err != nil {
		t.Fatal(err)
	}
	hub, back := &GadgetV2{}, &GadgetV1{}
	err = errors.Join(c.ConvertObject(t.Context(), &GadgetV1{Seconds: 2}, hub), c.ConvertObject(t.Context(), hub, back))
	if err != nil || hub.Millis != 2000 || back.Seconds != 2 {
		t.Errorf("got %+v and %+v, %v", hub, back, err)
	}
}

func TestHubSpokeConverterErrors(t *testing.T) {
	twoKinds := gadgets()
	twoKinds.AddKnownTypeWithName(gadgetKind.WithVersion("v1").GroupVersion().WithKind("Plain"), &Plain{})
	plain := conversion.NewSpokeConverter[*GadgetV2](&Plain{}, nil, nil)
	hubAgain := conversion.NewSpokeConverter[*GadgetV2](&GadgetV2{}, nil, nil)
	tests := map[string]struct {
		scheme *runtime.Scheme
		spokes []conversion.SpokeConverter[*GadgetV2]
		want   string
	}{
		"hub unknown":   {runtime.NewScheme(), nil, "the hub"},
		"missing":       {gadgets(), []conversion.SpokeConverter[*GadgetV2]{v1Spoke()}, "no converter for the versions [v3]"},
		"twice":         {gadgets(), []conversion.SpokeConverter[*GadgetV2]{v1Spoke(), v1Spoke(), v3Spoke()}, "two converters for v1"},
		"hub as spoke":  {gadgets(), []conversion.SpokeConverter[*GadgetV2]{hubAgain}, "is the hub"},
		"another kind":  {twoKinds, []conversion.SpokeConverter[*GadgetV2]{plain}, "another kind"},
		"spoke unknown": {schemeOf(map[string]runtime.Object{"v2": &GadgetV2{}}), []conversion.SpokeConverter[*GadgetV2]{v1Spoke()}, "a spoke"},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			c, err := conversion.NewHubSpokeConverter(&GadgetV2{}, test.spokes...)(test.scheme)
			if err == nil || c != nil || !strings.Contains(err.Error(), test.want) {
				t.Errorf("got %v, %v", c, err)
			}
		})
	}
}

// TestConvertByTypesErrors checks that errors name the Go type with the missing
// method.
func TestConvertByTypesErrors(t *testing.T) {
	tests := map[string]struct {
		versions      map[string]runtime.Object
		from, desired string
		want          string
	}{
		"source is neither":             {map[string]runtime.Object{"v1": &Plain{}, "v2": &GadgetV2{}}, "v1", "v2", "neither"},
		"hub to neither":                {map[string]runtime.Object{"v1": &Plain{}, "v2": &GadgetV2{}}, "v2", "v1", "does not implement conversion.Convertible"},
		"spoke to neither":              {map[string]runtime.Object{"v1": &GadgetV1{}, "v4": &Plain{}}, "v1", "v4", "neither"},
		"spoke to spoke, without a hub": {map[string]runtime.Object{"v1": &GadgetV1{}, "v3": &GadgetV3{}}, "v1", "v3", "no hub"},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			h := conversion.NewWebhookHandler(schemeOf(test.versions), nil)
			r := convert(t, h, review("v1", "example.com/"+test.desired, one(test.from, "seconds", 1)))
			if !strings.Contains(r.Response.Result.Message, test.want) {
				t.Errorf("got %q", r.Response.Result.Message)
			}
		})
	}
}

func TestDecoder(t *testing.T) {
	d := conversion.NewDecoder(gadgets())
	obj, kind, err := d.Decode([]byte(one("v3", "micros", 9007199254740993)))
	if g, ok := obj.(*GadgetV3); err != nil || !ok || g.Micros != 9007199254740993 || kind.Version != "v3" {
		t.Errorf("got %+v %v %v", obj, kind, err)
	}
	if _, kind, err := d.Decode([]byte(`{"apiVersion":"x/v1","kind":"Y"}`)); !runtime.IsNotRegisteredError(err) || kind.Kind != "Y" {
		t.Errorf("got %v %v", kind, err)
	}
	into := &GadgetV1{}
	if err := d.DecodeInto([]byte(one("v1", "seconds", 4)), into); err != nil || into.Seconds != 4 {
		t.Errorf("got %+v %v", into, err)
	}
	for _, good := range []string{`{"seconds":5}`, "kind: Gadget\nseconds: 5"} {
		into := &GadgetV1{}
		if err := d.DecodeInto([]byte(good), into); err != nil || into.Seconds != 5 {
			t.Errorf("%s: got %+v %v", good, into, err)
		}
	}
	for _, bad := range []string{one("v3", "micros", 1), "{", `{"apiVersion":"example.com/v1","kind":"Gadget","seconds":"x"}`} {
		if err := d.DecodeInto([]byte(bad), &GadgetV1{}); err == nil {
			t.Errorf("%s is no GadgetV1", bad)
		}
	}
}

func TestDecodingIntoNilFails(t *testing.T) {
	err := conversion.NewDecoder(gadgets()).DecodeInto([]byte("{}"), (*GadgetV1)(nil))
	if !errors.Is(err, apiutil.ErrNilObject) {
		t.Errorf("got %v", err)
	}
}

// refusing is a spoke whose error has the versions that it was given.
type refusing struct{ GadgetV3 }

func (r *refusing) ConvertFrom(hub hubs.Hub) error {
	return fmt.Errorf("%s refuses %s", r.APIVersion, hub.(*GadgetV2).APIVersion)
}

func TestErrorOfTheSecondStepIsReturned(t *testing.T) {
	scheme := schemeOf(map[string]runtime.Object{"v1": &GadgetV1{}, "v2": &GadgetV2{}, "v3": &refusing{}})
	fromHub := func(_ context.Context, hub *GadgetV2, spoke *refusing) error { return spoke.ConvertFrom(hub) }
	c, err := conversion.NewHubSpokeConverter(&GadgetV2{}, v1Spoke(), conversion.NewSpokeConverter(&refusing{}, fromHub, nil))(scheme)
	functions := conversion.NewRegistry()
	err = errors.Join(err, functions.RegisterConverter(gadgetKind, c))
	if err != nil {
		t.Fatal(err)
	}
	fails := func(registry conversion.Registry, version, want string) {
		t.Helper()
		got := convert(t, conversion.NewWebhookHandler(scheme, registry), review("v1", "example.com/"+version, one("v1", "seconds", 1)))
		if !strings.Contains(got.Response.Result.Message, want) {
			t.Errorf("got %+v, want %q", got.Response.Result, want)
		}
	}
	fails(nil, "v3", "example.com/v3 refuses example.com/v2")
	fails(functions, "v3", "example.com/v3 refuses example.com/v2")
	scheme.AddKnownTypeWithName(gadgetKind.WithVersion("v4"), &struct{ GadgetV2 }{})
	fails(nil, "v3", "more than one hub")
	fails(functions, "v4", "no converter for example.com/v4")
}

func TestErrorListsAllVersionsInOrder(t *testing.T) {
	scheme := schemeOf(map[string]runtime.Object{"v9": &GadgetV2{}, "v4": &Plain{}, "v3": &Plain{}, "v2": &Plain{}, "v1": &Plain{}})
	_, partial := conversion.IsConvertible(scheme, &GadgetV2{})
	_, missing := conversion.NewHubSpokeConverter(&GadgetV2{})(scheme)
	for _, err := range []error{partial, missing} {
		if text := fmt.Sprint(err); !strings.Contains(text, "Gadget.example.com") || !strings.Contains(text, "[v1 v2 v3 v4]") {
			t.Errorf("got %v", err)
		}
	}
}

func TestInternalVersionIsTheHubOnlyIfOneIsNeeded(t *testing.T) {
	for want, versions := range map[string][]runtime.Object{
		"true <nil>": {&GadgetV2{}, &GadgetV1{}}, "false <nil>": {&Plain{}, &fragment{}}, "hubs [__internal]": {&GadgetV1{}, &Plain{}},
	} {
		scheme := schemeOf(map[string]runtime.Object{runtime.APIVersionInternal: &struct{ GadgetV2 }{}})
		for n, obj := range versions {
			scheme.AddKnownTypeWithName(gadgetKind.WithVersion(fmt.Sprint("v", n+1)), obj)
		}
		if got := fmt.Sprint(conversion.IsConvertible(scheme, versions[0])); !strings.Contains(got, want) {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}
