// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package apiutil

import (
	"reflect"
	"strings"
	"sync"
	"sync/atomic"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/wherry-dev/wherry/client/log"
	"github.com/wherry-dev/wherry/internal/testcontract"
)

var (
	// builtinScheme is the default scheme, unless SetDefaultScheme replaced it. This package does not change it.
	builtinScheme = newMetaScheme()

	replacedScheme atomic.Pointer[runtime.Scheme]

	// apiTypes caches the kinds of Go types of k8s.io/api, kindSchemes the schemes created by SchemeFor. Both have at most
	// one entry per API type that the program uses.
	apiTypes    sync.Map // reflect.Type → schema.GroupVersionKind
	kindSchemes sync.Map // typeAndKind → *runtime.Scheme

	// advised has the unregistered types that were logged.
	advised sync.Map
)

// DefaultScheme returns the scheme that is used everywhere in this module if none is given. There is one per
// process. Register types before the first client, cache or manager uses it.
//
// Types of k8s.io/api need no registration: GVKForObject derives their kind from the package path, so that a
// program links only the API packages it uses. The scheme's own methods, such as New, Recognizes, AllKnownTypes
// and ConvertToVersion, only know registered types.
func DefaultScheme() *runtime.Scheme {
	if s := replacedScheme.Load(); s != nil {
		return s
	}
	return builtinScheme
}

// SetDefaultScheme replaces the default scheme of the process, for example with client-go's. Call it before
// anything else of this module. Nil restores the original one.
func SetDefaultScheme(s *runtime.Scheme) { replacedScheme.Store(s) }

type typeAndKind struct {
	typ  reflect.Type
	kind schema.GroupVersionKind
}

// newMetaScheme returns a scheme with the types of meta/v1 only.
func newMetaScheme() *runtime.Scheme {
	s := runtime.NewScheme()
	metav1.AddToGroupVersion(s, schema.GroupVersion{Version: "v1"})
	return s
}

// unregisteredKind returns the kind of an object for which scheme.ObjectKinds returned err. It is known if the type is of
// k8s.io/api and scheme is the default scheme.
func unregisteredKind(obj runtime.Object, scheme *runtime.Scheme, err error) (schema.GroupVersionKind, error) {
	if !runtime.IsNotRegisteredError(err) {
		return schema.GroupVersionKind{}, err
	}
	t := reflect.TypeOf(obj).Elem()
	if scheme == DefaultScheme() {
		if kind, ok := apiPackageKind(t); ok {
			return kind, nil
		}
	}
	if _, again := advised.LoadOrStore(t, true); !again { // in the log, because tests compare the error's text
		log.Log.Info(testcontract.TypeNotInScheme+"; to use it, call AddToScheme of its package",
			testcontract.TypeKey, t.Name(), testcontract.PackageKey, t.PkgPath())
	}
	return schema.GroupVersionKind{}, err
}

// SchemeFor returns a scheme that can decode objects of the given kind into the Go type of obj: scheme itself
// if it knows the kind, or else a cached scheme with only this type and meta/v1. Use it with
// serializer.NewCodecFactory for decoders that get no target, for example in a watch.
func SchemeFor(obj runtime.Object, kind schema.GroupVersionKind, scheme *runtime.Scheme) *runtime.Scheme {
	if scheme == nil {
		scheme = DefaultScheme()
	}
	if FormOf(obj) != Typed || scheme.Recognizes(kind) {
		return scheme
	}
	key := typeAndKind{reflect.TypeOf(obj), kind}
	if s, ok := kindSchemes.Load(key); ok {
		return s.(*runtime.Scheme)
	}
	s := newMetaScheme()
	s.AddKnownTypeWithName(kind, obj)
	metav1.AddToGroupVersion(s, kind.GroupVersion())
	kept, _ := kindSchemes.LoadOrStore(key, s)
	return kept.(*runtime.Scheme)
}

// apiRoot is the path prefix of the API packages of Kubernetes.
const apiRoot = "k8s.io/api/"

// apiPackageKind returns the kind of a Go type of k8s.io/api. The package determines the group and version, the
// type name the kind.
func apiPackageKind(t reflect.Type) (schema.GroupVersionKind, bool) {
	if kind, ok := apiTypes.Load(t); ok {
		return kind.(schema.GroupVersionKind), true
	}
	gv, ok := apiPackageVersion(t.PkgPath())
	if !ok || t.Name() == "" {
		return schema.GroupVersionKind{}, false
	}
	kind := gv.WithKind(t.Name())
	apiTypes.Store(t, kind)
	return kind, true
}

func apiPackageVersion(path string) (schema.GroupVersion, bool) {
	rest, ok := strings.CutPrefix(path, apiRoot)
	if !ok {
		return schema.GroupVersion{}, false
	}
	folder, version, ok := strings.Cut(rest, "/")
	if !ok {
		return schema.GroupVersion{}, false
	}
	for _, p := range apiPackages {
		if p.folder == folder && strings.Contains(" "+p.versions+" ", " "+version+" ") {
			return schema.GroupVersion{Group: p.group, Version: version}, true
		}
	}
	return schema.GroupVersion{}, false
}

// isAPIVersion reports whether k8s.io/api contains a group and version.
func isAPIVersion(gv schema.GroupVersion) bool {
	for _, p := range apiPackages {
		if p.group == gv.Group && strings.Contains(" "+p.versions+" ", " "+gv.Version+" ") {
			return true
		}
	}
	return false
}

// apiPackages lists the packages of k8s.io/api: folder and versions make up the path, group is the name of the
// API group. A test compares it with client-go's scheme.
var apiPackages = []struct{ folder, group, versions string }{
	{"admissionregistration", "admissionregistration.k8s.io", "v1 v1alpha1 v1beta1"},
	{"apiserverinternal", "internal.apiserver.k8s.io", "v1alpha1"},
	{"apps", "apps", "v1 v1beta1 v1beta2"},
	{"authentication", "authentication.k8s.io", "v1 v1alpha1 v1beta1"},
	{"authorization", "authorization.k8s.io", "v1 v1alpha1 v1beta1"},
	{"autoscaling", "autoscaling", "v1 v2"},
	{"batch", "batch", "v1 v1beta1"},
	{"certificates", "certificates.k8s.io", "v1 v1alpha1 v1beta1"},
	{"coordination", "coordination.k8s.io", "v1 v1alpha2 v1beta1"},
	{"core", "", "v1"},
	{"discovery", "discovery.k8s.io", "v1 v1beta1"},
	{"events", "events.k8s.io", "v1 v1beta1"},
	{"extensions", "extensions", "v1beta1"},
	{"flowcontrol", "flowcontrol.apiserver.k8s.io", "v1 v1beta1 v1beta2 v1beta3"},
	{"lifecycle", "lifecycle.k8s.io", "v1alpha1"},
	{"networking", "networking.k8s.io", "v1 v1beta1"},
	{"node", "node.k8s.io", "v1 v1alpha1 v1beta1"},
	{"policy", "policy", "v1 v1beta1"},
	{"rbac", "rbac.authorization.k8s.io", "v1 v1alpha1 v1beta1"},
	{"resource", "resource.k8s.io", "v1 v1alpha3 v1beta1 v1beta2"},
	{"scheduling", "scheduling.k8s.io", "v1 v1alpha3 v1beta1"},
	{"storage", "storage.k8s.io", "v1 v1alpha1 v1beta1"},
	{"storagemigration", "storagemigration.k8s.io", "v1 v1beta1"},
}
