// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package conversion

import (
	"context"
	"fmt"
	"slices"

	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/apiutil"
)

// SpokeConverter converts one version of a kind to and from the hub. Several
// goroutines can call it at the same time.
type SpokeConverter[hubObject runtime.Object] interface {
	// GetSpoke returns an object of the version. Only its type is used.
	GetSpoke() runtime.Object

	// ConvertHubToSpoke copies the content of hub to spoke, an empty object.
	ConvertHubToSpoke(ctx context.Context, hub hubObject, spoke runtime.Object) error

	// ConvertSpokeToHub copies the content of spoke to hub, an empty object.
	ConvertSpokeToHub(ctx context.Context, spoke runtime.Object, hub hubObject) error
}

// NewSpokeConverter creates a SpokeConverter from two functions. Only the type
// of spoke is used.
func NewSpokeConverter[hubObject, spokeObject client.Object](
	spoke spokeObject,
	convertHubToSpokeFunc func(ctx context.Context, src hubObject, dst spokeObject) error,
	convertSpokeToHubFunc func(ctx context.Context, src spokeObject, dst hubObject) error,
) SpokeConverter[hubObject] {
	return &spokeFunctions[hubObject, spokeObject]{spoke: spoke, fromHub: convertHubToSpokeFunc, toHub: convertSpokeToHubFunc}
}

type spokeFunctions[H, S client.Object] struct {
	spoke   S
	fromHub func(context.Context, H, S) error
	toHub   func(context.Context, S, H) error
}

func (c *spokeFunctions[H, S]) GetSpoke() runtime.Object { return c.spoke }

func (c *spokeFunctions[H, S]) ConvertHubToSpoke(ctx context.Context, hub H, spoke runtime.Object) error {
	dst, ok := spoke.(S)
	if !ok {
		return fmt.Errorf("cannot convert to a %T, only to a %T", spoke, c.spoke)
	}
	return c.fromHub(ctx, hub, dst)
}

func (c *spokeFunctions[H, S]) ConvertSpokeToHub(ctx context.Context, spoke runtime.Object, hub H) error {
	src, ok := spoke.(S)
	if !ok {
		return fmt.Errorf("cannot convert from a %T, only from a %T", spoke, c.spoke)
	}
	return c.toHub(ctx, src, hub)
}

// NewHubSpokeConverter returns a function that creates a converter for all
// versions of a kind. Conversions between two spokes go through the hub. Only
// the type of hub is used. The function returns an error unless the scheme's
// versions of the kind are exactly the hub and the spokes.
func NewHubSpokeConverter[hubObject runtime.Object](hub hubObject, spokeConverter ...SpokeConverter[hubObject]) func(scheme *runtime.Scheme) (Converter, error) {
	return func(scheme *runtime.Scheme) (Converter, error) {
		hubKind, err := apiutil.GVKForObject(hub, scheme)
		if err != nil {
			return nil, fmt.Errorf("create a converter: the hub: %w", err)
		}
		c := &hubSpokeConverter[hubObject]{scheme: scheme, hub: hubKind, spokes: map[schema.GroupVersionKind]SpokeConverter[hubObject]{}}
		for _, spoke := range spokeConverter {
			kind, err := apiutil.GVKForObject(spoke.GetSpoke(), scheme)
			if err != nil {
				return nil, fmt.Errorf("create a converter of %s: a spoke: %w", hubKind.GroupKind(), err)
			}
			_, twice := c.spokes[kind]
			switch {
			case kind.GroupKind() != hubKind.GroupKind():
				return nil, fmt.Errorf("create a converter of %s: the spoke %s is of another kind", hubKind.GroupKind(), kind)
			case kind == hubKind:
				return nil, fmt.Errorf("create a converter of %s: the spoke %s is the hub", hubKind.GroupKind(), kind.Version)
			case twice:
				return nil, fmt.Errorf("create a converter of %s: there are two converters for %s", hubKind.GroupKind(), kind.Version)
			}
			c.spokes[kind] = spoke
		}
		if err := c.checkVersions(); err != nil {
			return nil, err
		}
		return c, nil
	}
}

// hubSpokeConverter implements Converter with a SpokeConverter for each version
// except the hub.
type hubSpokeConverter[H runtime.Object] struct {
	scheme *runtime.Scheme
	hub    schema.GroupVersionKind
	spokes map[schema.GroupVersionKind]SpokeConverter[H]
}

// checkVersions returns an error if a version has no converter.
func (c *hubSpokeConverter[H]) checkVersions() error {
	versions, err := versionsOf(c.scheme, c.hub.GroupKind())
	if err != nil {
		return err
	}
	var missing []string
	for version := range versions {
		if _, ok := c.spokes[version]; !ok && version != c.hub && version.Version != runtime.APIVersionInternal {
			missing = append(missing, version.Version)
		}
	}
	if len(missing) > 0 {
		slices.Sort(missing)
		return fmt.Errorf("create a converter of %s: there is no converter for the versions %v", c.hub.GroupKind(), missing)
	}
	return nil
}

func (c *hubSpokeConverter[H]) ConvertObject(ctx context.Context, src, dst runtime.Object) error {
	hub, isHub := c.asHub(src)
	if !isHub {
		var err error
		if hub, err = c.toHub(ctx, src, dst); err != nil {
			return err
		}
	}
	if any(hub) == any(dst) {
		return nil
	}
	spoke, err := c.spokeFor(dst)
	if err != nil {
		return err
	}
	return spoke.ConvertHubToSpoke(ctx, hub, dst)
}

// asHub returns obj if it has the hub's version. Its Go type does not tell: H
// can be an interface, or Unstructured.
func (c *hubSpokeConverter[H]) asHub(obj runtime.Object) (H, bool) {
	hub, ok := obj.(H)
	kind, err := apiutil.GVKForObject(obj, c.scheme)
	return hub, ok && err == nil && kind == c.hub
}

// toHub converts src to the hub: to dst if that is the hub, otherwise to a new
// object.
func (c *hubSpokeConverter[H]) toHub(ctx context.Context, src, dst runtime.Object) (H, error) {
	hub, last := c.asHub(dst)
	if !last {
		obj, err := c.scheme.New(c.hub)
		if err != nil {
			return hub, err
		}
		hub = obj.(H)
		hub.GetObjectKind().SetGroupVersionKind(c.hub)
	}
	spoke, err := c.spokeFor(src)
	if err != nil {
		return hub, err
	}
	return hub, spoke.ConvertSpokeToHub(ctx, src, hub)
}

func (c *hubSpokeConverter[H]) spokeFor(obj runtime.Object) (SpokeConverter[H], error) {
	kind, err := apiutil.GVKForObject(obj, c.scheme)
	if err != nil {
		return nil, err
	}
	spoke, ok := c.spokes[kind]
	if !ok {
		return nil, fmt.Errorf("there is no converter for %s", kind)
	}
	return spoke, nil
}
