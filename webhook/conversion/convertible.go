// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package conversion

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/wherry-dev/wherry/client/apiutil"
	"github.com/wherry-dev/wherry/client/conversion"
)

// PartialImplementationError is returned for a kind of which only some versions
// have conversion methods, or which has several hubs or none.
type PartialImplementationError struct {
	kind                  schema.GroupKind
	hubs, spokes, neither []string // versions
}

func (e PartialImplementationError) Error() string {
	return fmt.Sprintf("%s has conversion methods for some versions only: hubs %s, spokes %s, neither %s; one version must implement conversion.Hub and all others conversion.Convertible",
		e.kind, formatVersions(e.hubs), formatVersions(e.spokes), formatVersions(e.neither))
}

func formatVersions(versions []string) string { return "[" + strings.Join(versions, " ") + "]" }

// IsConvertible reports whether the Go types of obj's kind in scheme have
// conversion methods: exactly one version implements conversion.Hub, and all
// others implement conversion.Convertible. If only some versions have them, it
// returns a PartialImplementationError. For a kind with a single version it
// returns false.
func IsConvertible(scheme *runtime.Scheme, obj runtime.Object) (bool, error) {
	kind, err := apiutil.GVKForObject(obj, scheme)
	if err != nil {
		return false, err
	}
	versions, err := versionsOf(scheme, kind.GroupKind())
	if err != nil {
		return false, err
	}
	if len(versions) == 1 {
		return false, nil
	}
	found := PartialImplementationError{kind: kind.GroupKind()}
	for kind, obj := range versions {
		switch obj.(type) {
		case conversion.Hub:
			found.hubs = append(found.hubs, kind.Version)
		case conversion.Convertible:
			found.spokes = append(found.spokes, kind.Version)
		default:
			found.neither = append(found.neither, kind.Version)
		}
	}
	for _, names := range [][]string{found.hubs, found.spokes, found.neither} {
		slices.Sort(names)
	}
	switch {
	case len(found.hubs) == 1 && len(found.neither) == 0:
		return true, nil
	case len(found.hubs) == 0 && len(found.spokes) == 0:
		return false, nil
	default:
		return false, found
	}
}

// versionsOf creates an empty object of each version of a kind in scheme. The
// internal version is never served, so it counts only if the others need it as
// their hub.
func versionsOf(scheme *runtime.Scheme, kind schema.GroupKind) (map[schema.GroupVersionKind]runtime.Object, error) {
	versions := map[schema.GroupVersionKind]runtime.Object{}
	var hasHub, hasSpoke bool
	for _, gv := range scheme.VersionsForGroupKind(kind) {
		if gv.Version == runtime.APIVersionInternal {
			continue
		}
		version := gv.WithKind(kind.Kind)
		obj, err := scheme.New(version)
		if err != nil {
			return nil, err
		}
		versions[version] = obj
		_, isHub := obj.(conversion.Hub)
		_, isSpoke := obj.(conversion.Convertible)
		hasHub, hasSpoke = hasHub || isHub, hasSpoke || isSpoke
	}
	if internal := kind.WithVersion(runtime.APIVersionInternal); hasSpoke && !hasHub {
		obj, _ := scheme.New(internal) // nil if there is no internal version
		if _, isHub := obj.(conversion.Hub); isHub {
			versions[internal] = obj
		}
	}
	return versions, nil
}

// typeConverter converts objects with the methods of their Go types.
type typeConverter struct{ scheme *runtime.Scheme }

func (c typeConverter) ConvertObject(_ context.Context, src, dst runtime.Object) error {
	if src, ok := src.(conversion.Hub); ok {
		if dst, ok := dst.(conversion.Convertible); ok {
			return dst.ConvertFrom(src)
		}
		return fmt.Errorf("%T does not implement conversion.Convertible", dst)
	}
	from, ok := src.(conversion.Convertible)
	if !ok {
		return fmt.Errorf("%T implements neither conversion.Hub nor conversion.Convertible", src)
	}
	if hub, ok := dst.(conversion.Hub); ok {
		return from.ConvertTo(hub)
	}
	to, ok := dst.(conversion.Convertible)
	if !ok {
		return fmt.Errorf("%T implements neither conversion.Hub nor conversion.Convertible", dst)
	}
	hub, err := c.newHub(src)
	if err != nil {
		return err
	}
	if err := from.ConvertTo(hub); err != nil {
		return fmt.Errorf("to the hub %T: %w", hub, err)
	}
	if err := to.ConvertFrom(hub); err != nil {
		return fmt.Errorf("from the hub %T: %w", hub, err)
	}
	return nil
}

// newHub creates an empty hub of obj's kind.
func (c typeConverter) newHub(obj runtime.Object) (conversion.Hub, error) {
	kind, err := apiutil.GVKForObject(obj, c.scheme)
	if err != nil {
		return nil, err
	}
	versions, err := versionsOf(c.scheme, kind.GroupKind())
	if err != nil {
		return nil, err
	}
	var found conversion.Hub
	for version, obj := range versions {
		hub, ok := obj.(conversion.Hub)
		if !ok {
			continue
		}
		if found != nil {
			return nil, fmt.Errorf("%s has more than one hub", kind.GroupKind())
		}
		hub.GetObjectKind().SetGroupVersionKind(version)
		found = hub
	}
	if found == nil {
		return nil, fmt.Errorf("%s has no hub: none of its versions implements conversion.Hub", kind.GroupKind())
	}
	return found, nil
}
